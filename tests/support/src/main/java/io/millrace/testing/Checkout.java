package io.millrace.testing;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/** The source checkout that contains the working directory. Maven runs each test in the directory of its module. */
public final class Checkout {
    /** The absolute path of the top directory. */
    public static final Path ROOT = findRoot();

    private Checkout() {}

    /** Returns whether the file system of the tests' temporary files stores permissions, which exFAT and NTFS do not. */
    public static boolean storesPosixPermissions() throws IOException {
        Path file = Files.createTempFile("permissions", null);
        try {
            Set<PosixFilePermission> permissions = PosixFilePermissions.fromString("rw----r--");
            return Files.getPosixFilePermissions(Files.setPosixFilePermissions(file, permissions))
                    .equals(permissions);
        } catch (UnsupportedOperationException | FileSystemException e) {
            return false;
        } finally {
            Files.delete(file);
        }
    }

    private static Path findRoot() {
        Path start = Path.of("").toAbsolutePath();
        for (Path directory = start; directory != null; directory = directory.getParent()) {
            if (Files.exists(directory.resolve("bin/millrace"))) {
                return directory;
            }
        }
        throw new IllegalStateException(start + " is not inside a checkout of Millrace");
    }
}
