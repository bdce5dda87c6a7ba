package io.millrace.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiFunction;

/**
 * Typed access to the settings below {@code millrace}. A getter records an invalid value as a problem and returns a
 * safe substitute, so that the operator sees all errors at once.
 */
final class CheckedConfig {
    private final Config all;
    private final Config config;
    private final List<String> problems;

    CheckedConfig(Config all, List<String> problemsSoFar) {
        this.all = all;
        this.config = all.getConfig("millrace");
        this.problems = new ArrayList<>(problemsSoFar);
    }

    List<String> problems() {
        return List.copyOf(problems);
    }

    /** Returns whether a setting is present. Only the settings of named listeners can be absent. */
    boolean has(String key) {
        return config.hasPathOrNull(key);
    }

    /** Returns the names of the sections within a section, sorted. */
    List<String> sections(String key) {
        return value(key, Config::getObject, ConfigFactory.empty().root()).entrySet().stream()
                .filter(entry -> entry.getValue() instanceof ConfigObject)
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
    }

    boolean flag(String key) {
        return value(key, Config::getBoolean, false);
    }

    String string(String key) {
        return value(key, Config::getString, "");
    }

    List<String> list(String key) {
        return value(key, Config::getStringList, List.of());
    }

    /** Returns a list of objects that hold secrets. A problem does not quote the value. */
    List<? extends Config> secretObjects(String key) {
        try {
            return config.getConfigList(key);
        } catch (ConfigException e) {
            problem(key, "must be a list of objects");
            return List.of();
        }
    }

    Optional<Path> path(String key) {
        String text = string(key);
        if (text.isEmpty()) {
            return Optional.empty();
        }
        try {
            return Optional.of(Path.of(text));
        } catch (InvalidPathException e) {
            boolean ascii = text.chars().allMatch(c -> c < 128);
            String advice = ascii ? "" : ". Non-ASCII paths need a UTF-8 locale, such as LC_ALL=C.UTF-8";
            problem(key, "is not a path: " + e.getMessage() + advice);
            return Optional.empty();
        }
    }

    /** Like {@link #path}, but a relative path in a configuration file is relative to that file's directory. */
    Optional<Path> pathBesideFile(String key) {
        return path(key).map(path -> {
            String file = config.getValue(key).origin().filename();
            return file == null ? path : Path.of(file).toAbsolutePath().resolveSibling(path);
        });
    }

    int intBetween(String key, int min, int max) {
        int value = value(key, Config::getInt, min);
        check(value >= min && value <= max, key, "is " + value + ", but must be between " + min + " and " + max);
        return Math.min(Math.max(value, min), max);
    }

    long bytesBetween(String key, long min, long max) {
        long value = value(key, Config::getBytes, min);
        check(value >= min && value <= max, key, "is " + value + " bytes, but must be between " + min + " and " + max);
        return Math.min(Math.max(value, min), max);
    }

    Duration durationBetween(String key, Duration min, Duration max) {
        Duration value = value(key, Config::getDuration, min);
        check(
                value.compareTo(min) >= 0 && value.compareTo(max) <= 0,
                key,
                "is " + value.toMillis() + " ms, but must be between " + min.toMillis() + " and " + max.toMillis());
        return value.compareTo(min) < 0 ? min : value.compareTo(max) > 0 ? max : value;
    }

    long akkaBytes(String key) {
        try {
            return all.getBytes(key);
        } catch (ConfigException e) {
            problems.add(String.valueOf(e.getMessage()));
            return Integer.MAX_VALUE;
        }
    }

    private <T> T value(String key, BiFunction<Config, String, T> getter, T fallback) {
        try {
            return getter.apply(config, key);
        } catch (ConfigException e) {
            problem(key, "cannot be read: " + reasonIn(e));
            return fallback;
        }
    }

    /** Returns the exception's message without the leading origin, which {@code problem} adds itself. */
    private static String reasonIn(ConfigException e) {
        String message = String.valueOf(e.getMessage());
        String origin = e.origin() == null ? "" : e.origin().description() + ": ";
        return message.startsWith(origin) ? message.substring(origin.length()) : message;
    }

    void check(boolean valid, String key, String problem) {
        if (!valid) {
            problem(key, problem);
        }
    }

    void problem(String key, String problem) {
        String origin = config.hasPath(key) ? config.getValue(key).origin().description() : "not set";
        problems.add("millrace." + key + " " + problem + " (" + origin + ")");
    }
}
