package io.millrace.node.storage;

import java.nio.file.Path;

/** A helper process that opens a data directory and prints the result. */
final class OpenDirectory {
    private OpenDirectory() {}

    public static void main(String[] arguments) {
        try (DataDirectory directory = DataDirectoryTest.open(Path.of(arguments[0]), 1, "c")) {
            System.out.println("opened " + directory.path());
        } catch (StartupException e) {
            System.out.println(e.getMessage());
            System.exit(1);
        }
    }
}
