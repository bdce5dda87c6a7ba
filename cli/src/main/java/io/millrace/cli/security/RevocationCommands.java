package io.millrace.cli.security;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.protobuf.CertificateConversions;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.Pem;
import io.millrace.protocol.v1.ListRevokedCertificatesRequest;
import io.millrace.protocol.v1.RevokeCertificateRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.UnrevokeCertificateRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace security} commands that manage a cluster's revoked certificates. */
final class RevocationCommands {

    private RevocationCommands() {}

    private abstract static class CertificateCommand extends ClientCommand {
        @Parameters(arity = "0..1", paramLabel = "FILE", description = "The certificate, in PEM format.")
        private @Nullable Path file;

        @Option(
                names = "--serial",
                paramLabel = "HEX",
                description = "Select the certificate by its serial number instead of FILE. This matches"
                        + " certificates of any issuer.")
        private @Nullable String serial;

        @SuppressWarnings("NullAway.Init") // Set by validate.
        CertificateId certificate;

        CertificateCommand(Console console) {
            super(console);
        }

        @Override
        protected final void validate() {
            try {
                if (file == null && serial != null) {
                    certificate = CertificateId.parse(serial, "");
                } else if (file != null && serial == null) {
                    X509Certificate first = Pem.readCertificates(file).get(0);
                    if (first.getBasicConstraints() >= 0) {
                        throw usageError(file + " is the certificate of a CA, which cannot be revoked; replace the CA");
                    }
                    certificate = CertificateId.of(first);
                } else {
                    throw usageError("expected either FILE or --serial");
                }
            } catch (IOException | IllegalArgumentException e) {
                throw usageError(String.valueOf(e.getMessage()));
            }
        }
    }

    @Command(
            name = "revoke",
            mixinStandardHelpOptions = true,
            description = "Revoke a broker or client certificate, and close the connections that use it.",
            footer = {"", "Example:", "  millrace security revoke prod/client-billing/cert.pem"})
    static final class Revoke extends CertificateCommand {
        @Option(names = "--force", description = "Revoke it even if a live broker uses it.")
        private boolean force;

        Revoke(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request = RevokeCertificateRequest.newBuilder()
                    .setCertificate(CertificateConversions.toProto(certificate))
                    .setForce(force);
            client.call(SecurityServiceGrpc.getRevokeCertificateMethod(), request.build());
            console.report("revoked certificate " + certificate.serialNumber() + "\n");
        }
    }

    @Command(name = "unrevoke", mixinStandardHelpOptions = true, description = "Accept a revoked certificate again.")
    static final class Unrevoke extends CertificateCommand {
        Unrevoke(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request =
                    UnrevokeCertificateRequest.newBuilder().setCertificate(CertificateConversions.toProto(certificate));
            client.call(SecurityServiceGrpc.getUnrevokeCertificateMethod(), request.build());
            console.report("certificate " + certificate.serialNumber() + " is not revoked\n");
        }
    }

    @Command(name = "list-revoked", mixinStandardHelpOptions = true, description = "List the revoked certificates.")
    static final class ListRevoked extends ClientCommand {
        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListRevoked(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var response = client.call(
                    SecurityServiceGrpc.getListRevokedCertificatesMethod(),
                    ListRevokedCertificatesRequest.getDefaultInstance());
            Table table = new Table("SERIAL", "ISSUER");
            response.getCertificatesList()
                    .forEach(entry ->
                            table.row(entry.getSerialNumber(), entry.getIssuer().isEmpty() ? "*" : entry.getIssuer()));
            console.print(json ? Json.line(response) : table.toString());
        }
    }
}
