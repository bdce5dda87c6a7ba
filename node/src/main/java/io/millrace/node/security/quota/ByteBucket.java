package io.millrace.node.security.quota;

import io.github.bucket4j.Bandwidth;
import io.github.bucket4j.Bucket;
import io.github.bucket4j.BucketConfiguration;
import io.github.bucket4j.TimeMeter;
import io.github.bucket4j.TokensInheritanceStrategy;
import java.time.Duration;
import java.util.function.LongSupplier;

/** A token bucket for bytes. It holds one second of traffic, starts full, and may go into debt. Not thread-safe. */
final class ByteBucket {
    /** Bucket4j refills at most one token per nanosecond, so a token stands for several bytes at higher rates. */
    private static final long TOKENS_PER_SECOND_MAX = 1_000_000_000;

    private final Bucket bucket;
    private long bytesPerSecond;

    ByteBucket(long bytesPerSecond, LongSupplier nanoTime) {
        this.bytesPerSecond = bytesPerSecond;
        this.bucket = Bucket.builder()
                .addLimit(bandwidth())
                .withCustomTimePrecision(new TimeMeter() {
                    @Override
                    public long currentTimeNanos() {
                        return nanoTime.getAsLong();
                    }

                    @Override
                    public boolean isWallClockBased() {
                        return false;
                    }
                })
                .build();
    }

    long bytesPerSecond() {
        return bytesPerSecond;
    }

    /** Changes the rate. A debt remains, and is repaid at the new rate. */
    void setRate(long newBytesPerSecond) {
        if (newBytesPerSecond != bytesPerSecond) {
            bytesPerSecond = newBytesPerSecond;
            bucket.replaceConfiguration(
                    BucketConfiguration.builder().addLimit(bandwidth()).build(), TokensInheritanceStrategy.AS_IS);
        }
    }

    boolean hasTokens() {
        return bucket.getAvailableTokens() > 0;
    }

    boolean isFull() {
        return bucket.getAvailableTokens() >= tokens(bytesPerSecond);
    }

    /** Returns the time until the bucket has tokens again, if it is first charged these bytes. */
    long nanosUntilTokensAfter(long bytes) {
        long missing = tokens(bytes) + 1 - bucket.getAvailableTokens();
        return missing <= 0 ? 0 : (long) Math.ceil(missing * 1e9 / tokens(bytesPerSecond));
    }

    void charge(long bytes) {
        if (bytes > 0) {
            var unused = bucket.consumeIgnoringRateLimits(tokens(bytes));
        }
    }

    void refund(long bytes) {
        if (bytes > 0) {
            bucket.addTokens(tokens(bytes));
        }
    }

    void clearDebt() {
        bucket.reset();
    }

    private Bandwidth bandwidth() {
        long tokens = tokens(bytesPerSecond);
        return Bandwidth.builder()
                .capacity(tokens)
                .refillGreedy(tokens, Duration.ofSeconds(1))
                .build();
    }

    private long tokens(long bytes) {
        return divideRoundingUp(bytes, divideRoundingUp(bytesPerSecond, TOKENS_PER_SECOND_MAX));
    }

    private static long divideRoundingUp(long dividend, long divisor) {
        return -Math.floorDiv(-dividend, divisor);
    }
}
