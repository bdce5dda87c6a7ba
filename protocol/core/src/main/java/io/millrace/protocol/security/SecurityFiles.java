package io.millrace.protocol.security;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.millrace.protocol.PlatformFiles;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Writes files by fsync and rename, so that a broker that reloads a file never reads a part of it. */
final class SecurityFiles {
    private SecurityFiles() {}

    /** Writes a file with mode 0600. Other users cannot read it at any time. */
    static void writePrivate(Path file, String text) throws IOException {
        write(file, text, "rw-------");
    }

    /** Writes a file with mode 0644. */
    static void writePublic(Path file, String text) throws IOException {
        write(file, text, "rw-r--r--");
    }

    private static void write(Path file, String text, String permissions) throws IOException {
        // A temporary file starts with mode 0600.
        Path temporary = Files.createTempFile(file.toAbsolutePath().getParent(), "." + file.getFileName(), ".tmp");
        try {
            try (FileOutputStream out = new FileOutputStream(temporary.toFile())) {
                out.write(text.getBytes(UTF_8));
                out.getFD().sync();
            }
            PlatformFiles.setPermissions(temporary, permissions);
            PlatformFiles.replace(temporary, file);
        } finally {
            Files.deleteIfExists(temporary);
        }
    }
}
