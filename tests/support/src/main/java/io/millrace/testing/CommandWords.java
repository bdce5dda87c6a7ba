package io.millrace.testing;

import java.util.Arrays;

/** The arguments of a command that a test has written as one string. */
public final class CommandWords {
    private static final String TEMPORARY_DIRECTORY = System.getProperty("java.io.tmpdir");
    private static final char PROTECTED_SPACE = '\0';

    private CommandWords() {}

    /**
     * Splits a command at its spaces, except those in the path of the temporary directory. That directory is inside the
     * checkout, whose path may have spaces.
     */
    public static String[] split(String command) {
        String protectedPath = TEMPORARY_DIRECTORY.replace(' ', PROTECTED_SPACE);
        return Arrays.stream(command.replace(TEMPORARY_DIRECTORY, protectedPath).split(" +"))
                .map(word -> word.replace(PROTECTED_SPACE, ' '))
                .toArray(String[]::new);
    }
}
