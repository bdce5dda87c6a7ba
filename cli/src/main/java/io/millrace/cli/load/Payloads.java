package io.millrace.cli.load;

import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;

/** Record values that are generated before the measurement starts. */
public final class Payloads {
    private static final int DISTINCT = 1_024;
    private static final int BYTES_MAX = 64 << 20;

    private Payloads() {}

    /** Returns incompressible random values. Every call returns the same values. */
    public static List<byte[]> random(int sizeBytes) {
        Random random = new Random(1);
        return IntStream.range(0, Math.max(1, Math.min(DISTINCT, BYTES_MAX / Math.max(1, sizeBytes))))
                .mapToObj(i -> {
                    byte[] value = new byte[sizeBytes];
                    random.nextBytes(value);
                    return value;
                })
                .toList();
    }
}
