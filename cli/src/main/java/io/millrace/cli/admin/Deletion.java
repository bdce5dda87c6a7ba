package io.millrace.cli.admin;

import io.millrace.cli.support.Console;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The shared logic of the {@code delete} commands. */
final class Deletion {
    private Deletion() {}

    /**
     * Deletes the named resources in order and reports each one.
     *
     * @param kind the kind of resource, for messages
     * @param ignoredError an error code that is reported but does not fail the command, or null
     */
    static void deleteAll(
            Console console,
            String kind,
            List<String> names,
            Consumer<String> delete,
            @Nullable ErrorCode ignoredError) {
        for (String name : names) {
            try {
                delete.accept(name);
                console.report("deleted " + name + "\n");
            } catch (MillraceException e) {
                if (e.errorCode() != ignoredError) {
                    throw e;
                }
                console.err().println("millrace: " + kind + " " + name + " does not exist");
            }
        }
    }
}
