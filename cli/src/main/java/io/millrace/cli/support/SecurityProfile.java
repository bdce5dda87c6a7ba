package io.millrace.cli.support;

import java.nio.file.Path;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The TLS settings and credentials from one source: the options, the environment or a context. Every setting turns on
 * TLS, unless the source of the identity also has {@code SASL_PLAINTEXT}. Immutable.
 */
public final class SecurityProfile {
    public static final SecurityProfile NONE = new SecurityProfile(Map.of());

    /** The settings. An option, a variable and a key in a context have the same name in their own spelling. */
    public enum Setting {
        TLS,
        TLS_CA,
        TLS_CERT,
        TLS_KEY,
        USER,
        PASSWORD_FILE,
        TOKEN_FILE,
        SASL_PLAINTEXT,
        /** Only in the environment. */
        PASSWORD,
        /** Only in the environment. */
        TOKEN;

        /** Returns the name of the option without its dashes, which is also the key in a context. */
        public String key() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }

        /** Returns whether the value is itself a secret, which must not be stored or printed. */
        boolean isSecret() {
            return this == PASSWORD || this == TOKEN;
        }
    }

    private static final List<Setting> TRUST = List.of(Setting.TLS, Setting.TLS_CA);
    private static final List<Setting> PASSWORDS = List.of(Setting.PASSWORD_FILE, Setting.PASSWORD);
    private static final List<Setting> IDENTITY = List.of(
            Setting.TLS_CERT, Setting.TLS_KEY, Setting.USER, Setting.TOKEN_FILE, Setting.TOKEN, Setting.SASL_PLAINTEXT);

    private final Map<Setting, String> values = new EnumMap<>(Setting.class);

    private SecurityProfile(Map<Setting, String> values) {
        this.values.putAll(values);
    }

    /** Reads variables such as {@code MILLRACE_TLS_CA}. An empty variable is not set. */
    static SecurityProfile fromEnvironment(Map<String, String> environment) {
        SecurityProfile profile = NONE;
        for (Setting setting : Setting.values()) {
            String value = environment.getOrDefault("MILLRACE_" + setting.name(), "");
            if (!value.isEmpty()) {
                profile = profile.with(setting, value);
            }
        }
        return profile;
    }

    /** Returns a copy with one more setting. A flag is off for the values {@code false} and {@code 0}. */
    public SecurityProfile with(Setting setting, String value) {
        SecurityProfile copy = new SecurityProfile(values);
        if ((setting != Setting.TLS && setting != Setting.SASL_PLAINTEXT) || !value.matches("(?i)false|0")) {
            copy.values.put(setting, value);
        }
        return copy;
    }

    /** Returns a copy with the absolute path of a file, which is valid in every working directory. */
    public SecurityProfile with(Setting setting, Path file) {
        return with(setting, file.toAbsolutePath().toString());
    }

    /**
     * Completes this profile from a source of lower precedence. Identities are not mixed: the password of one user is
     * never sent for another user.
     */
    SecurityProfile over(SecurityProfile lower) {
        SecurityProfile merged = new SecurityProfile(values);
        merged.inherit(lower, TRUST);
        if (!hasAny(IDENTITY)) {
            merged.inherit(lower, IDENTITY);
        }
        boolean sameUser = !lower.has(Setting.USER) || lower.get(Setting.USER).equals(merged.get(Setting.USER));
        if (sameUser && !hasAny(PASSWORDS)) {
            merged.inherit(lower, PASSWORDS);
        }
        return merged;
    }

    private void inherit(SecurityProfile lower, List<Setting> settings) {
        settings.forEach(setting -> lower.get(setting).ifPresent(value -> values.putIfAbsent(setting, value)));
    }

    /** Returns why the settings cannot be used together, if they cannot. */
    public Optional<String> problem() {
        if (has(Setting.TLS_CERT) != has(Setting.TLS_KEY)) {
            return Optional.of("--tls-cert and --tls-key must be given together");
        }
        if (has(Setting.USER) && (has(Setting.TOKEN_FILE) || has(Setting.TOKEN))) {
            return Optional.of("--user cannot be combined with a token");
        }
        if (has(Setting.SASL_PLAINTEXT) && (hasAny(TRUST) || has(Setting.TLS_CERT))) {
            return Optional.of("--sasl-plaintext cannot be combined with TLS options, variables or contexts");
        }
        if (has(Setting.SASL_PLAINTEXT) && !hasAny(List.of(Setting.USER, Setting.TOKEN_FILE, Setting.TOKEN))) {
            return Optional.of(
                    "--sasl-plaintext requires --user or a token; give both as options, or both as variables");
        }
        if (hasAny(PASSWORDS) && !hasAny(IDENTITY)) {
            return Optional.of("a password requires --user or $MILLRACE_USER");
        }
        return Optional.empty();
    }

    public boolean usesTls() {
        return !isEmpty() && !has(Setting.SASL_PLAINTEXT);
    }

    boolean isEmpty() {
        return values.isEmpty();
    }

    /** Describes how the client authenticates, without any secret. */
    public String describe() {
        String transport = usesTls() ? "TLS" : "plaintext";
        if (has(Setting.USER)) {
            return transport + ", user " + values.get(Setting.USER);
        }
        if (has(Setting.TOKEN_FILE) || has(Setting.TOKEN)) {
            return transport + ", token";
        }
        return has(Setting.TLS_CERT) ? "TLS, certificate" : usesTls() ? "TLS" : "-";
    }

    /** Returns the settings that may be stored and printed, by key. */
    Map<Setting, String> withoutSecrets() {
        Map<Setting, String> stored = new EnumMap<>(values);
        Stream.of(Setting.values()).filter(Setting::isSecret).forEach(stored::remove);
        return Collections.unmodifiableMap(stored);
    }

    Optional<String> get(Setting setting) {
        return Optional.ofNullable(values.get(setting));
    }

    private boolean has(Setting setting) {
        return values.containsKey(setting);
    }

    private boolean hasAny(List<Setting> settings) {
        return settings.stream().anyMatch(this::has);
    }
}
