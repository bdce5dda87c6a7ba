package io.millrace.node.config;

import java.util.List;

/** An exception for an invalid configuration. It lists all errors, each with the key and the origin of the value. */
public final class InvalidSettingsException extends RuntimeException {
    private final transient List<String> problems;

    public InvalidSettingsException(List<String> problems) {
        super(String.join("\n", problems));
        this.problems = List.copyOf(problems);
    }

    public List<String> problems() {
        return problems;
    }
}
