package io.millrace.broker;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.Runtime.Version;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The check for a JVM whose Base64 decoder can corrupt the heap (CVE-2026-114938; see {@code SECURITY.md}). Millrace
 * validates the text that it decodes itself, but the JDK's TLS also passes a peer's certificate to that decoder.
 */
final class Base64Flaw {
    private static final int LAST_AFFECTED_RELEASE = 27;

    /** The first update of each release that has the fix. No fix is known for the releases between them. */
    private static final Map<Integer, Version> FIXES = Map.of(
            25, Version.parse("25.0.5.1"),
            27, Version.parse("27.0.1.1"));

    private Base64Flaw() {}

    static Optional<String> warningForThisJvm() {
        return warning(Runtime.version(), Base64Flaw::optionOfThisJvm, Base64Flaw::mayHaveVbmi);
    }

    /**
     * Returns a warning if a JVM is exposed.
     *
     * @param options returns the value of a JVM option, or an empty string if the JVM has no such option
     * @param hasVbmi whether the CPU has AVX-512 VBMI
     */
    static Optional<String> warning(Version java, UnaryOperator<String> options, BooleanSupplier hasVbmi) {
        boolean isExposed = isAffected(java)
                && options.apply("UseBASE64Intrinsics").equals("true")
                && options.apply("TieredStopAtLevel").equals("4") // Only the C2 compiler uses the intrinsic.
                && options.apply("UseAVX").equals("3")
                && hasVbmi.getAsBoolean();
        if (!isExposed) {
            return Optional.empty();
        }
        Version fix = FIXES.get(java.feature());
        return Optional.of("On this CPU, Java " + java + " has a flaw in its Base64 decoder (CVE-2026-114938), with"
                + " which a TLS client can corrupt the broker's memory before it logs in. Add the JVM option"
                + " -XX:-UseBASE64Intrinsics, or upgrade to "
                + (fix == null ? "a Java release that SECURITY.md lists" : "Java " + fix + " or a later update"));
    }

    private static boolean isAffected(Version java) {
        Version fix = FIXES.get(java.feature());
        return java.feature() <= LAST_AFFECTED_RELEASE && (fix == null || java.compareTo(fix) < 0);
    }

    private static String optionOfThisJvm(String name) {
        try {
            var hotSpot = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
            return hotSpot == null ? "" : hotSpot.getVMOption(name).getValue();
        } catch (IllegalArgumentException e) {
            return ""; // Another JVM than HotSpot, or another architecture than x86-64.
        }
    }

    /** Only Linux lists the CPU's features. Elsewhere, every CPU with AVX-512 counts as affected. */
    private static boolean mayHaveVbmi() {
        try (Stream<String> lines = Files.lines(Path.of("/proc/cpuinfo"))) {
            return lines.anyMatch(line -> line.contains("avx512vbmi"));
        } catch (IOException | UncheckedIOException e) {
            return true;
        }
    }
}
