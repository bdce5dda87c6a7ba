package io.millrace.protocol;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Objects;

/** The version of this build. Maven writes it to a resource, so it is also available outside a jar. */
public final class Version {
    /** The Maven project version, for example {@code 1.0.0}. */
    public static final String TEXT = read();

    private Version() {}

    private static String read() {
        try (InputStream in = Objects.requireNonNull(
                Version.class.getResourceAsStream("version.txt"), "version.txt is missing from the class path")) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8).strip();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
