package io.millrace.common.pacing;

import io.github.bucket4j.Bandwidth;
import io.github.bucket4j.Bucket;
import io.github.bucket4j.BucketConfiguration;
import io.github.bucket4j.TimeMeter;
import io.github.bucket4j.TokensInheritanceStrategy;
import java.time.Duration;
import java.util.function.LongSupplier;

/** A token bucket for bytes. It starts full, and may go into debt. Not thread-safe. */
public final class TokenBucket {
    /** Bucket4j refills at most one token per nanosecond, so a token stands for several bytes at higher rates. */
    private static final long TOKENS_PER_SECOND_MAX = 1_000_000_000;

    private final Bucket bucket;
    private final Duration burst;
    private long bytesPerSecond;

    /** @param burst the bucket holds the traffic of this time */
    public TokenBucket(long bytesPerSecond, Duration burst, LongSupplier nanoTime) {
        this.burst = burst;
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

    public long bytesPerSecond() {
        return bytesPerSecond;
    }

    /** Changes the rate. A debt remains, and is repaid at the new rate. */
    public void setRate(long newBytesPerSecond) {
        if (newBytesPerSecond != bytesPerSecond) {
            bytesPerSecond = newBytesPerSecond;
            bucket.replaceConfiguration(
                    BucketConfiguration.builder().addLimit(bandwidth()).build(), TokensInheritanceStrategy.AS_IS);
        }
    }

    public boolean hasTokens() {
        return bucket.getAvailableTokens() > 0;
    }

    public boolean isFull() {
        return bucket.getAvailableTokens() >= capacity();
    }

    /** Returns the time until the bucket has tokens again, if it is first charged these bytes. */
    public long nanosUntilTokensAfter(long bytes) {
        return nanosUntilBalance(tokens(bytes) + 1);
    }

    /** Returns the time until the debt is repaid, or 0 if there is none. */
    public long nanosUntilRepaid() {
        return nanosUntilBalance(0);
    }

    /** Discards the tokens, and returns this bucket. */
    public TokenBucket drained() {
        var _ = bucket.tryConsumeAsMuchAsPossible();
        return this;
    }

    public void charge(long bytes) {
        if (bytes > 0) {
            var _ = bucket.consumeIgnoringRateLimits(tokens(bytes));
        }
    }

    public void refund(long bytes) {
        if (bytes > 0) {
            bucket.addTokens(tokens(bytes));
        }
    }

    public void clearDebt() {
        bucket.reset();
    }

    private long nanosUntilBalance(long tokens) {
        long missing = tokens - bucket.getAvailableTokens();
        return missing <= 0 ? 0 : (long) Math.ceil(missing * 1e9 / tokens(bytesPerSecond));
    }

    private long capacity() {
        return Math.max(1, tokens(bytesPerSecond) * burst.toMillis() / 1_000);
    }

    private Bandwidth bandwidth() {
        return Bandwidth.builder()
                .capacity(capacity())
                .refillGreedy(tokens(bytesPerSecond), Duration.ofSeconds(1))
                .build();
    }

    private long tokens(long bytes) {
        return divideRoundingUp(bytes, divideRoundingUp(bytesPerSecond, TOKENS_PER_SECOND_MAX));
    }

    private static long divideRoundingUp(long dividend, long divisor) {
        return -Math.floorDiv(-dividend, divisor);
    }
}
