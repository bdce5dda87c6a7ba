package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.cli.MillraceCli;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.SecurityAdmin;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.security.SecurityDirectory;
import io.millrace.protocol.v1.AlterUserRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.testkit.MillraceExtension;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code millrace mirror --acls} between two secure brokers. */
@Tag("slow")
@Timeout(180)
class AclMigrationTest {
    private static final String PASSWORD = "the password of the mirror";
    private static final Principal ALICE = Principal.user("alice");
    private static final Resource ORDERS = Resource.topic("orders");

    @RegisterExtension
    static final MillraceExtension SOURCE = MillraceExtension.secure(1, Map.of());

    @RegisterExtension
    static final MillraceExtension TARGET = MillraceExtension.secure(1, Map.of());

    @Test
    void copiedRulesFollowTheSourceUntilTheCutoverAndOwnRulesStay(@TempDir Path directory) throws IOException {
        MillraceClient source = SOURCE.cluster().client();
        SecurityAdmin target = TARGET.cluster().client().security();
        Path config = Files.writeString(directory.resolve("source.properties"), """
                security.protocol=SASL_SSL
                sasl.mechanism=PLAIN
                sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
                username="mirror" password="%s";
                ssl.truststore.type=PEM
                ssl.truststore.location=%s
                """.formatted(
                        PASSWORD, SOURCE.cluster().securityFiles().caFile()));
        source.security().createUser("mirror", PASSWORD);
        source.admin().createTopic("orders", 1, 1);
        assertThat(cutOver(config)).startsWith("1 ").contains("DESCRIBE the cluster");

        source.call(
                SecurityServiceGrpc.getAlterUserMethod(),
                AlterUserRequest.newBuilder()
                        .setName("mirror")
                        .setSuperUser(true)
                        .build());
        Acl all = Acl.allow(ALICE, Operation.ALL, ORDERS);
        Acl denial = Acl.deny(ALICE, Operation.READ, ORDERS).fromHost("10.0.0.1");
        Acl revoked = Acl.allow(ALICE, Operation.READ, Resource.group("app-")).prefixed();
        Acl own = Acl.allow(Principal.user("bob"), Operation.READ, ORDERS);
        source.security().createAcls(List.of(all, denial, revoked, own));
        target.createAcls(List.of(own));
        // The ACLs are copied before the registry turns out to be unreachable.
        assertThat(cutOver(config, "--schema-registry", "http://127.0.0.1:1"))
                .startsWith("1 ")
                .contains("added 3");
        assertThat(target.listAcls())
                .containsExactlyInAnyOrder(Acl.allow(ALICE, Operation.READ, ORDERS), denial, revoked, own);

        source.security().deleteAcls(List.of(revoked, own));
        assertThat(cutOver(config)).startsWith("0 ");
        assertThat(target.listAcls()).containsExactlyInAnyOrder(all, denial, own);

        source.security().deleteAcls(List.of(all, denial));
        assertThat(cutOver(config)).contains("has been cut over");
        assertThat(target.listAcls()).containsExactlyInAnyOrder(all, denial, own);
    }

    private static String cutOver(Path config, String... options) {
        SecurityDirectory files = TARGET.cluster().securityFiles();
        Map<String, String> environment = Map.of(
                "MILLRACE_BOOTSTRAP", TARGET.cluster().bootstrap(),
                "MILLRACE_TLS_CA", files.caFile().toString(),
                "MILLRACE_USER", "admin",
                "MILLRACE_PASSWORD_FILE", files.adminPasswordFile().toString());
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(out, true, StandardCharsets.UTF_8),
                environment,
                false);
        List<String> command = new ArrayList<>(List.of(
                "mirror", "--acls", "--cutover", "--from", SOURCE.cluster().bootstrap(), "--from-config=" + config));
        command.addAll(List.of(options));
        return MillraceCli.run(console, command.toArray(String[]::new)) + " " + out.toString(StandardCharsets.UTF_8);
    }
}
