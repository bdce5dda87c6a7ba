package io.millrace.protocol.record;

import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The compression codecs that a topic accepts, as configured by {@link #SETTING}.
 *
 * @param allowed a non-empty set; uncompressed batches are accepted only if it contains {@link Compression#NONE}
 */
public record CompressionTypes(Set<Compression> allowed) {
    /**
     * The name of the topic setting. Its value is a comma-separated subset of {@code none, gzip, snappy, lz4, zstd}.
     */
    public static final String SETTING = "compression.types";

    public static final CompressionTypes ANY = new CompressionTypes(EnumSet.allOf(Compression.class));

    /** Fallback codecs in order of preference: the cheapest first, and no compression only as a last resort. */
    private static final List<Compression> FALLBACK_ORDER =
            List.of(Compression.LZ4, Compression.SNAPPY, Compression.ZSTD, Compression.GZIP, Compression.NONE);

    public CompressionTypes {
        if (allowed.isEmpty()) {
            throw new IllegalArgumentException("at least one compression type must be allowed");
        }
        allowed = Set.copyOf(allowed);
    }

    /**
     * Parses the value of the setting.
     *
     * @throws IllegalArgumentException if the value is invalid; the message lists the valid names
     */
    public static CompressionTypes of(String setting) {
        Set<Compression> named = EnumSet.noneOf(Compression.class);
        for (String name : setting.split(",", -1)) {
            named.add(forName(name.strip())
                    .orElseThrow(() -> new IllegalArgumentException(
                            SETTING + " must be a comma-separated subset of " + ANY + ", but is " + setting)));
        }
        return new CompressionTypes(named);
    }

    public boolean allows(Compression compression) {
        return allowed.contains(compression);
    }

    /** Returns the given codec if it is allowed, and otherwise the preferred allowed codec. */
    public Compression closestTo(Compression preferred) {
        return allows(preferred)
                ? preferred
                : FALLBACK_ORDER.stream().filter(this::allows).findFirst().orElseThrow();
    }

    /** Returns the codec with the given lower-case name, or empty if the name is unknown. */
    public static Optional<Compression> forName(String name) {
        return EnumSet.allOf(Compression.class).stream()
                .filter(compression -> nameOf(compression).equals(name))
                .findAny();
    }

    public static String nameOf(Compression compression) {
        return compression.name().toLowerCase(Locale.ROOT);
    }

    /** Returns the value in the format of the setting. */
    @Override
    public String toString() {
        return allowed.stream().sorted().map(CompressionTypes::nameOf).collect(Collectors.joining(","));
    }
}
