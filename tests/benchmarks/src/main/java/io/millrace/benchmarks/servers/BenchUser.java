package io.millrace.benchmarks.servers;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.Credentials;
import io.millrace.client.common.TlsSettings;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** The user that runs the load on a secure quickstart. It is not a super user, so each request is checked against ACLs. */
public final class BenchUser {
    private static final String NAME = "bench";

    private final Path files;

    public BenchUser(Path quickstartDirectory) {
        this.files = quickstartDirectory.resolve("security");
    }

    /** Creates the user and its ACL rules, and stores its password for the client process. */
    void create(String bootstrap) throws IOException {
        String password = UUID.randomUUID().toString();
        Path file = Files.createFile(
                passwordFile(NAME), PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(file, password);
        Principal user = Principal.user(NAME);
        Resource topics = Resource.topic(Acl.ANY);
        try (MillraceClient admin = client(bootstrap, "admin").build()) {
            admin.security().createUser(NAME, password, false);
            admin.security()
                    .createAcls(List.of(
                            Acl.allow(user, Operation.CREATE, topics),
                            Acl.allow(user, Operation.DELETE, topics),
                            Acl.allow(user, Operation.WRITE, topics),
                            Acl.allow(user, Operation.READ, topics),
                            Acl.allow(user, Operation.READ, Resource.group(Acl.ANY)),
                            Acl.allow(user, Operation.IDEMPOTENT_WRITE, Resource.CLUSTER)));
        }
    }

    public MillraceClient.Builder client(String bootstrap) throws IOException {
        return client(bootstrap, NAME);
    }

    public MillraceClient.Builder client(String bootstrap, String user) throws IOException {
        return MillraceClient.builder()
                .bootstrap(bootstrap)
                .tls(TlsSettings.trusting(files.resolve("ca.pem")))
                .credentials(Credentials.password(
                        user, Files.readString(passwordFile(user)).strip()));
    }

    /** Returns the settings with which Kafka's client connects as the given user. */
    public Map<String, String> kafkaSettings(String user) throws IOException {
        String login =
                "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s\";"
                        .formatted(user, Files.readString(passwordFile(user)).strip());
        return Map.of(
                "security.protocol", "SASL_SSL",
                "ssl.truststore.type", "PEM",
                "ssl.truststore.location", files.resolve("ca.pem").toString(),
                "sasl.mechanism", "SCRAM-SHA-512",
                "sasl.jaas.config", login);
    }

    private Path passwordFile(String user) {
        return files.resolve(user + ".password");
    }
}
