package io.millrace.partition.producer;

/**
 * A log entry with the leader's current time. It lets all replicas expire the same producers without reading a clock.
 *
 * <p>The on-disk format is big endian:
 *
 * <pre>
 * version, 1 byte: 1 │ milliseconds, 8 │ expire before, 8
 * </pre>
 *
 * @param millis the leader's time in epoch milliseconds
 * @param expireBefore producers whose latest batch is older than this time are expired
 */
public record LogTime(long millis, long expireBefore) {
    private static final int VERSION = 1;
    private static final int SIZE = 1 + 2 * 8;

    /** Returns whether a time is so much earlier than the previous one that the clocks must have been corrected. */
    public static boolean isCorrection(long millis, long previousMillis) {
        return previousMillis > millis + 86_400_000;
    }

    public byte[] toBytes() {
        ByteWriter to = new ByteWriter(SIZE);
        to.put(VERSION, 1);
        to.put(millis, 8);
        to.put(expireBefore, 8);
        return to.bytes();
    }

    /** @throws IllegalArgumentException if the bytes were not produced by {@link #toBytes} */
    public static LogTime fromBytes(byte[] bytes) {
        ByteReader from = new ByteReader("log time entry", bytes);
        from.requireVersion(VERSION);
        LogTime time = new LogTime(from.get(8), from.get(8));
        from.requireEnd();
        return time;
    }
}
