package io.millrace.cli.support;

import io.millrace.client.common.MillraceException;

/** A formatter that turns an error into one line, with a suggested next step where one is known. */
public final class ErrorFormatter {
    /** The text {@code HTTP/} in hexadecimal, which is how gRPC reports an HTTP/1 response. */
    private static final String HTTP_RESPONSE_HEX = "485454502f";

    private ErrorFormatter() {}

    private static String message(MillraceException failure) {
        return String.valueOf(failure.getMessage());
    }

    public static String describe(MillraceException failure) {
        String advice = adviceFor(failure);
        String message = message(failure).replaceAll("\\s*\\R\\s*", " ");
        if (failure.isOutcomeUnknown()) {
            message += " (the request may have been applied)";
        }
        return advice.isEmpty() ? message : message + "; " + advice;
    }

    private static String adviceFor(MillraceException failure) {
        return switch (failure.errorCode()) {
            case CONNECTION_FAILED ->
                message(failure).contains(HTTP_RESPONSE_HEX)
                        ? "this is an HTTP port; use the broker's client port (9092 by default)"
                        : "check that the cluster is running, set the address with --bootstrap-server HOST:PORT or"
                                + " 'millrace context', or start a local cluster with 'millrace quickstart'";
            case UNKNOWN_TOPIC ->
                "see 'millrace topic list', or create it with 'millrace topic create "
                        + failure.metadata().getOrDefault("topic", "TOPIC") + "'";
            case UNKNOWN_PARTITION -> "partition numbers start at 0; see 'millrace topic describe'";
            case UNKNOWN_BROKER -> "list the brokers with 'millrace cluster'";
            case LEADER_NOT_TRANSFERRED ->
                "check the replicas and which of them are in sync with 'millrace topic describe'";
            case OFFSET_OUT_OF_RANGE -> {
                String earliest = failure.metadata().get("earliest_offset");
                String latest = failure.metadata().get("latest_offset");
                yield earliest == null || latest == null
                        ? "use --from-beginning to start at the earliest offset"
                        : "valid offsets are " + earliest + " to " + latest
                                + "; use --from-beginning to start at the earliest";
            }
            case TOPIC_ALREADY_EXISTS -> "use --if-not-exists to ignore this error";
            case INVALID_REPLICATION_FACTOR -> "check the number of brokers with 'millrace cluster'";
            case UNKNOWN_GROUP -> "list the groups with 'millrace group list' or 'millrace queue list'";
            case UNKNOWN_TRANSACTIONAL_ID -> "list the transactional ids with 'millrace transaction list'";
            case UNSTABLE_OFFSETS -> "find the transaction with 'millrace transaction list --open'";
            case GROUP_NOT_EMPTY ->
                "stop the group's consumers and wait for the sessions of static members to expire;"
                        + " see 'millrace group describe --members' or 'millrace queue describe'";
            case NO_LEADER, CONTROLLER_UNAVAILABLE, COORDINATOR_UNAVAILABLE ->
                "a majority of the replicas must be up; check the brokers with 'millrace cluster'";
            case CONNECTION_LOST, NO_RESPONSE, OUTCOME_UNKNOWN, BROKER_NOT_READY ->
                "check which brokers are up with 'millrace cluster'";
            case OVERLOADED -> "try again later, or increase --timeout";
            case DISK_FULL -> "free up disk space on that broker, or lower its millrace.disk-reserve";
            case NOT_ENOUGH_REPLICAS ->
                "start the brokers that are down, or lower min.insync.replicas with 'millrace topic alter'";
            case PROTOCOL_MISMATCH -> "check that --bootstrap-server is the client port of a Millrace broker";
            case REPLICA_FAILED, INTERNAL_ERROR -> "see the broker's log for details";
            case NOT_AUTHENTICATED, SESSION_EXPIRED ->
                "check --user and its password, --token-file or --tls-cert, or the context";
            case NOT_AUTHORIZED -> "see 'millrace whoami', and find the deciding rule with 'millrace acl check'";
            case SECURITY_DISABLED -> "see 'millrace security init --help', or try 'millrace quickstart --secure'";
            case QUOTA_EXCEEDED -> "see 'millrace quota list'";
            case STORAGE_QUOTA_EXCEEDED -> "see 'millrace quota usage'";
            case UNKNOWN_USER -> "list the users with 'millrace user list'";
            case USER_ALREADY_EXISTS -> "change it with 'millrace user alter'";
            case LAST_SUPER_USER -> "see 'millrace user alter --help'";
            case TLS_HANDSHAKE_FAILED ->
                switch (failure.metadata().getOrDefault("problem", "")) {
                    case "tls_required" -> "use --tls or --tls-ca FILE with credentials, or a context that has them";
                    case "tls_not_supported" -> "remove the TLS options, credentials and their $MILLRACE_ variables";
                    case "untrusted_certificate" -> "give the cluster's ca.pem with --tls-ca";
                    case "wrong_host", "expired_certificate" -> "see 'millrace security issue-broker --help'";
                    case "client_certificate_rejected" -> "check --tls-cert";
                    default -> "";
                };
            default -> "";
        };
    }
}
