package io.millrace.cli.quickstart.state;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The file with the data directories of the started quickstarts, one per line, oldest first. */
public record QuickstartList(Path stateDirectory) {
    /** The variable in which the launcher names the directory of this file and of the default data directory. */
    public static final String STATE_DIRECTORY_VARIABLE = "MILLRACE_QUICKSTART_STATE_DIR";

    /** Returns the list, unless the CLI runs without a launcher. */
    public static Optional<QuickstartList> of(Map<String, String> environment) {
        return Optional.ofNullable(environment.get(STATE_DIRECTORY_VARIABLE))
                .map(directory -> new QuickstartList(Path.of(directory)));
    }

    /**
     * Returns the CLI's default cluster. It is the oldest running quickstart, so that a second one, such as that of a
     * benchmark, does not redirect the CLI.
     */
    public Optional<QuickstartDirectory> oldestRunning() {
        return running().findFirst();
    }

    /** Adds a quickstart, and removes the stopped ones. */
    public void add(QuickstartDirectory directory) {
        String text = Stream.concat(running(), Stream.of(directory))
                .distinct()
                .map(each -> each.root() + "\n")
                .collect(Collectors.joining());
        try {
            Files.createDirectories(stateDirectory);
            Files.writeString(file(), text);
        } catch (IOException e) {
            // The quickstart is then not the default cluster, so the commands that it prints include its addresses.
        }
    }

    private Stream<QuickstartDirectory> running() {
        return QuickstartDirectory.readOrEmpty(file())
                .lines()
                .flatMap(QuickstartList::parse)
                .filter(directory -> !directory.runningIds().isEmpty());
    }

    /** Skips a line that is not a path here. Windows and WSL can share a checkout. */
    private static Stream<QuickstartDirectory> parse(String line) {
        try {
            return Stream.of(new QuickstartDirectory(Path.of(line)));
        } catch (InvalidPathException e) {
            return Stream.empty();
        }
    }

    private Path file() {
        return stateDirectory.resolve(".quickstarts");
    }
}
