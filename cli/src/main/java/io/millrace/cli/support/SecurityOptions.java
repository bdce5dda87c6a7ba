package io.millrace.cli.support;

import io.millrace.cli.support.SecurityProfile.Setting;
import java.nio.file.Path;
import picocli.CommandLine.Option;

/** The options for TLS and authentication. None takes a secret, because other users can read process arguments. */
public final class SecurityOptions {
    private SecurityProfile profile = SecurityProfile.NONE;

    public SecurityProfile profile() {
        return profile;
    }

    @Option(names = "--tls", description = "Use TLS. All options for certificates and credentials imply it.")
    void tls(boolean enabled) {
        profile = profile.with(Setting.TLS, String.valueOf(enabled));
    }

    @Option(names = "--tls-ca", paramLabel = "FILE", description = "CA certificates to trust. Default: the JDK's.")
    void tlsCa(Path file) {
        profile = profile.with(Setting.TLS_CA, file);
    }

    @Option(names = "--tls-cert", paramLabel = "FILE", description = "Authenticate with this client certificate.")
    void tlsCert(Path file) {
        profile = profile.with(Setting.TLS_CERT, file);
    }

    @Option(names = "--tls-key", paramLabel = "FILE", description = "The private key of --tls-cert.")
    void tlsKey(Path file) {
        profile = profile.with(Setting.TLS_KEY, file);
    }

    @Option(names = "--user", paramLabel = "NAME", description = "Authenticate as this user, with a password.")
    void user(String name) {
        profile = profile.with(Setting.USER, name);
    }

    @Option(
            names = "--password-file",
            paramLabel = "FILE",
            description = "The password of --user. Default: $MILLRACE_PASSWORD, or a prompt.")
    void passwordFile(Path file) {
        profile = profile.with(Setting.PASSWORD_FILE, file);
    }

    @Option(names = "--token-file", paramLabel = "FILE", description = "Authenticate with this OAuth 2 bearer token.")
    void tokenFile(Path file) {
        profile = profile.with(Setting.TOKEN_FILE, file);
    }

    @Option(
            names = "--sasl-plaintext",
            description = "Send the password or token unencrypted, to a SASL_PLAINTEXT listener.")
    void saslPlaintext(boolean enabled) {
        profile = profile.with(Setting.SASL_PLAINTEXT, String.valueOf(enabled));
    }
}
