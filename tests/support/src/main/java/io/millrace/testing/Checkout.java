package io.millrace.testing;

import java.nio.file.Files;
import java.nio.file.Path;

/** The source checkout that contains the working directory. Maven runs each test in the directory of its module. */
public final class Checkout {
    /** The absolute path of the top directory. */
    public static final Path ROOT = findRoot();

    private Checkout() {}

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
