package io.millrace.protocol;

import java.util.Locale;

/** Formats byte counts for display, using the same units as the configuration. */
public final class ByteSize {
    private static final String[] UNITS = {"bytes", "KiB", "MiB", "GiB", "TiB"};

    private ByteSize() {}

    /** Formats a size, for example {@code 75.5 GiB}, {@code 512 MiB} or {@code 17 bytes}. */
    public static String format(long bytes) {
        int unit = 0;
        double number = bytes;
        while (number >= 1024 && unit < UNITS.length - 1) {
            number /= 1024;
            unit++;
        }
        return String.format(Locale.ROOT, "%.1f", number).replace(".0", "") + " " + UNITS[unit];
    }
}
