package io.millrace.cli.support;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Stack;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.IParameterPreprocessor;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * The preprocessor that allows {@link ConnectionOptions} before a subcommand. Each command passes them on to its
 * subcommand, so {@code -b HOST topic list} is parsed as {@code topic list -b HOST}.
 *
 * <p>Picocli's inherited options do not fit. Commands that never connect would accept and ignore them, and
 * {@code context add} and {@code security init} have options of their own with the same names.
 */
public final class LeadingConnectionOptions implements IParameterPreprocessor {
    @Override
    @SuppressWarnings("JdkObsolete") // Picocli passes a Stack, with the next argument on top.
    public boolean preprocess(
            Stack<String> stack, CommandSpec command, @Nullable ArgSpec unused, Map<String, Object> info) {
        List<String> args = new ArrayList<>(stack);
        Collections.reverse(args);
        int subcommand = count(args);
        if (subcommand < args.size() && !args.get(subcommand).startsWith("-")) {
            stack.push(stack.remove(args.size() - 1 - subcommand));
        }
        return false; // Picocli continues to parse.
    }

    /** Returns the number of arguments at the start of the list that are connection options or their values. */
    public static int count(List<String> args) {
        int count = 0;
        while (count < args.size() && args.get(count).startsWith("-")) {
            String argument = args.get(count);
            String name = nameOf(argument);
            OptionSpec option = CommandSpec.forAnnotatedObject(new ConnectionOptions())
                    .optionsMap()
                    .get(name);
            if (option == null) {
                break;
            }
            boolean hasAttachedValue = !argument.equals(name);
            count += hasAttachedValue ? 1 : 1 + option.arity().min();
        }
        return Math.min(count, args.size());
    }

    /**
     * Returns an option's name without its value: {@code -b} for {@code -bhost:1}, and {@code --timeout} for
     * {@code --timeout=5s}.
     */
    public static String nameOf(String option) {
        int value = option.startsWith("--") ? option.indexOf('=') : Math.min(2, option.length());
        return value < 0 ? option : option.substring(0, value);
    }
}
