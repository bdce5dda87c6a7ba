package io.millrace.protocol.security;

/** The security protocol of a client listener. The names are Kafka's, and are stored in the metadata. */
public enum ListenerSecurity {
    /** No encryption. Every client is anonymous. */
    PLAINTEXT,
    /** TLS, with a client certificate. */
    SSL,
    /** TLS, with a password or a token. */
    SASL_SSL,
    /** No encryption, with a password or a token. */
    SASL_PLAINTEXT;

    public boolean usesTls() {
        return this == SSL || this == SASL_SSL;
    }

    public boolean usesSasl() {
        return this == SASL_SSL || this == SASL_PLAINTEXT;
    }
}
