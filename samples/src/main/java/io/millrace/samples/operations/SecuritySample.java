package io.millrace.samples.operations;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TopicChange;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.Credentials;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.TlsSettings;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.GetIdentityRequest;
import io.millrace.protocol.v1.ListUsageRequest;
import io.millrace.protocol.v1.OwnerUsage;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.samples.Sample;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;

/**
 * A sample that connects with TLS, creates a user that may write to one topic, shows a denial, and limits the disk
 * space of the user.
 */
public final class SecuritySample {
    private static final String TOPIC = "sample-security";
    private static final String USER = "sample-writer";

    private SecuritySample() {}

    public static void main(String[] args) throws IOException {
        Sample.require(args.length == 3, "the arguments are BOOTSTRAP CA_FILE ADMIN_PASSWORD_FILE");
        MillraceClient.Builder builder =
                MillraceClient.builder().bootstrap(args[0]).tls(TlsSettings.trusting(Path.of(args[1])));
        String adminPassword = Files.readString(Path.of(args[2])).strip();
        String password = UUID.randomUUID().toString();
        List<Acl> rules = List.of(Acl.allow(Principal.user(USER), Operation.WRITE, Resource.topic(TOPIC)));

        try (MillraceClient admin = builder.credentials(Credentials.password("admin", adminPassword))
                .build()) {
            admin.security().createUser(USER, password);
            try (MillraceClient writer =
                    builder.credentials(Credentials.password(USER, password)).build()) {
                admin.security().createAcls(rules);
                Sample.createTopic(admin, TOPIC, 1);
                write(writer);
                tryToDelete(writer);
                limitStorage(admin);
            } finally {
                admin.security().alterQuota(Principal.user(USER), Quota.NONE.withStorageBytes(OptionalLong.of(0)));
                admin.security().deleteAcls(rules);
                admin.security().deleteUser(USER);
            }
        }
    }

    /** Each broker applies a change a moment after it is committed, and the client does not retry a denial. */
    private static void write(MillraceClient writer) {
        try (Producer producer = writer.newProducer()) {
            for (int attempt = 1; ; attempt++) {
                try {
                    long offset = producer.sendSync(ProducerRecord.of(TOPIC, Bytes.utf8("hello")))
                            .offset();
                    var identity = writer.call(
                            SecurityServiceGrpc.getGetIdentityMethod(), GetIdentityRequest.getDefaultInstance());
                    System.out.println(identity.getPrincipal() + " wrote offset " + offset);
                    return;
                } catch (MillraceException e) {
                    if (attempt == 10 || e.isOutcomeUnknown()) {
                        throw e;
                    }
                    LockSupport.parkNanos(Duration.ofMillis(200).toNanos());
                }
            }
        }
    }

    private static void tryToDelete(MillraceClient writer) {
        try {
            writer.admin().deleteTopic(TOPIC);
            Sample.require(false, "the writer may not delete the topic");
        } catch (MillraceException e) {
            System.out.println("denied: " + e.getMessage());
            Sample.require(e.errorCode() == ErrorCode.NOT_AUTHORIZED, "the error is NOT_AUTHORIZED");
        }
    }

    /** A storage quota counts the topics that a user owns. A topic that a super user has created has no owner yet. */
    private static void limitStorage(MillraceClient admin) {
        Principal user = Principal.user(USER);
        admin.security().alterQuota(user, Quota.NONE.withStorageBytes(OptionalLong.of(1L << 30)));
        TopicDescription topic = admin.admin().alterTopic(TopicChange.ofOwner(TOPIC, user), Duration.ZERO);
        Sample.require(topic.owner().equals(Optional.of(user)), "the writer owns the topic");

        // The brokers measure once a second, so the topic may not be counted yet.
        var usage = admin.call(SecurityServiceGrpc.getListUsageMethod(), ListUsageRequest.getDefaultInstance());
        for (OwnerUsage owner : usage.getOwnersList()) {
            System.out.println(owner.getPrincipal() + " stores " + owner.getStoredBytes() + " bytes");
        }
    }
}
