package io.millrace.protocol.security;

/** The SCRAM mechanisms (RFC 5802, RFC 7677) for which a password is stored. They are the ones that Kafka supports. */
public enum ScramMechanism {
    SCRAM_SHA_256(256),
    SCRAM_SHA_512(512);

    private final int bits;

    ScramMechanism(int bits) {
        this.bits = bits;
    }

    /** Returns the SASL name, such as {@code SCRAM-SHA-256}. */
    public String mechanismName() {
        return "SCRAM-" + hashAlgorithm();
    }

    String hashAlgorithm() {
        return "SHA-" + bits;
    }

    String macAlgorithm() {
        return "HmacSHA" + bits;
    }

    int keyBytes() {
        return bits / Byte.SIZE;
    }
}
