package io.millrace.errors;

import static io.millrace.errors.ErrorDescription.error;
import static io.millrace.errors.ErrorDescription.name;

import com.google.rpc.Code;
import io.millrace.common.serialization.SerialName;
import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.protocol.ClusterIdHeader;
import io.millrace.protocol.v1.ErrorReason;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/** An error of the controller, or of an operation on brokers and replicas. */
public sealed interface ClusterError extends ApiError {
    /** Returns the error for a failed transfer of a partition's leadership to a broker. */
    static ApiError ofTransfer(String topic, int partition, int broker, TransferFailure failure) {
        return switch (failure) {
            case NO_LEADER -> new PartitionError.NoLeader(topic, partition, OptionalInt.empty(), Optional.empty());
            case NO_RESPONSE -> new RequestError.OutcomeUnknown(topic, OptionalInt.of(partition), failure.text());
            default -> new LeaderNotTransferred(topic, partition, broker, failure);
        };
    }

    @SerialName("unknown-broker")
    record UnknownBroker(int broker) implements ClusterError {
        @Override
        public ErrorDescription describe() {
            return error(Code.NOT_FOUND, ErrorReason.UNKNOWN_BROKER, "there is no broker " + broker)
                    .with("broker", broker);
        }
    }

    @SerialName("broker-unreachable")
    record BrokerUnreachable(int broker) implements ClusterError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAVAILABLE,
                            ErrorReason.BROKER_UNREACHABLE,
                            "broker " + broker + " did not respond; check that it is running")
                    .with("broker", broker)
                    .retry(RetryClass.AFTER_STARTUP);
        }
    }

    /**
     * The leadership transfer failed.
     *
     * @param cause one of the causes that concern the transfer target
     */
    @SerialName("leader-not-transferred")
    record LeaderNotTransferred(String topic, int partition, int broker, TransferFailure cause)
            implements ClusterError {
        public boolean alreadyLeader() {
            return cause == TransferFailure.ALREADY_LEADER;
        }

        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.LEADER_NOT_TRANSFERRED,
                            "leadership of " + name(topic, partition) + " was not transferred to broker " + broker
                                    + ": " + cause.text())
                    .withPartition(topic, partition)
                    .with("broker", broker)
                    .with("problem", cause.name());
        }
    }

    @SerialName("reassignment-refused")
    record ReassignmentRefused(String problem) implements ClusterError {
        @Override
        public ErrorDescription describe() {
            return error(Code.FAILED_PRECONDITION, ErrorReason.REASSIGNMENT_REFUSED, problem)
                    .with("problem", problem);
        }
    }

    @SerialName("voter-change-refused")
    record VoterChangeRefused(String problem) implements ClusterError {
        @Override
        public ErrorDescription describe() {
            return error(Code.FAILED_PRECONDITION, ErrorReason.VOTER_CHANGE_REFUSED, problem)
                    .with("problem", problem);
        }
    }

    /**
     * The request was sent to the wrong cluster.
     *
     * @param expected the cluster that the request was meant for
     * @param actual this broker's cluster
     */
    @SerialName("inconsistent-cluster-id")
    record InconsistentClusterId(String expected, String actual) implements ClusterError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.INCONSISTENT_CLUSTER_ID,
                            ClusterIdHeader.mismatch(expected, actual))
                    .with("expected_cluster_id", expected)
                    .with("cluster_id", actual);
        }
    }

    @SerialName("not-primary")
    record NotPrimary(String clusterId, String address) implements ClusterError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.NOT_PRIMARY,
                            "this cluster is read-only; connect to the primary, cluster " + clusterId + " at "
                                    + address)
                    .with("primary_cluster_id", clusterId)
                    .with("primary_address", address);
        }
    }

    @SerialName("role-changed")
    record RoleChanged(long version) implements ClusterError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.ROLE_CHANGED,
                            "another copier or command has changed the role of the "
                                    + "cluster; check 'millrace standby status'")
                    .with("role_version", version);
        }
    }

    @SerialName("controller-unavailable")
    record ControllerUnavailable(String problem) implements ClusterError {
        @Override
        public ErrorDescription describe() {
            return error(Code.UNAVAILABLE, ErrorReason.CONTROLLER_UNAVAILABLE, problem)
                    .retry(RetryClass.AFTER_ELECTION);
        }
    }

    @SerialName("broker-not-ready")
    record BrokerNotReady(List<String> missing) implements ClusterError {
        public static final BrokerNotReady STOPPING = new BrokerNotReady(List.of("it is shutting down"));
        public static final BrokerNotReady ROLE_CHANGING =
                new BrokerNotReady(List.of("the role of the cluster is changing"));

        public BrokerNotReady {
            missing = List.copyOf(missing);
        }

        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAVAILABLE,
                            ErrorReason.BROKER_NOT_READY,
                            "this broker is not ready: " + String.join(", ", missing))
                    .retry(RetryClass.AFTER_STARTUP);
        }
    }
}
