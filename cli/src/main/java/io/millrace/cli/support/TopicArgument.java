package io.millrace.cli.support;

import io.millrace.protocol.TopicName;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The topic argument of the commands that read or write one topic. */
public final class TopicArgument {
    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec(Spec.Target.MIXEE)
    private CommandSpec command;

    private String name = "";

    @Parameters(paramLabel = "TOPIC", description = "Name of an existing topic.")
    @SuppressWarnings("UnusedMethod") // Called by picocli.
    private void setName(String value) {
        TopicName.validationError(value).ifPresent(problem -> {
            throw new ParameterException(command.commandLine(), problem);
        });
        name = value;
    }

    /** Returns the validated topic name. */
    public String name() {
        return name;
    }
}
