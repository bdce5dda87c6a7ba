package io.millrace.protocol;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/** A factory for SHA-256 digests, which every Java platform must provide. */
public final class Sha256 {
    private Sha256() {}

    /** Returns a new digest. It is not thread-safe. */
    public static MessageDigest newDigest() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("SHA-256 is not available", e);
        }
    }
}
