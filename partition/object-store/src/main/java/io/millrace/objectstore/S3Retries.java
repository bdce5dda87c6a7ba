package io.millrace.objectstore;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.exception.SdkServiceException;
import software.amazon.awssdk.retries.api.BackoffStrategy;
import software.amazon.awssdk.retries.api.RetryStrategy;

/**
 * The retry strategies of an S3 client. Both keep trying a throttled request for more than a second, because Google
 * Cloud Storage and Cloudflare R2 accept only one write per second to a key.
 */
final class S3Retries {
    private static final Duration DELAY_MAX = Duration.ofSeconds(15);

    /** The delays after a network error. They are short, so that a wrong endpoint is reported soon. */
    private static final BackoffStrategy SHORT =
            BackoffStrategy.exponentialDelay(Duration.ofMillis(100), Duration.ofMillis(200));

    private S3Retries() {}

    /** Returns the strategy of a running broker. It gives up early, because consumers wait, and the work is repeated. */
    static RetryStrategy brief() {
        return AwsRetryStrategy.standardRetryStrategy().toBuilder()
                .maxAttempts(3)
                .backoffStrategy(SHORT)
                .throttlingBackoffStrategy(BackoffStrategy.exponentialDelayHalfJitter(Duration.ofSeconds(1), DELAY_MAX))
                .build();
    }

    /**
     * Returns the strategy of a command, which ends with its first failure. It waits for 30 to 60 s of overload.
     *
     * @param hasSucceeded whether the endpoint is known to be right. A network error then counts as an outage too.
     */
    static RetryStrategy patient(BooleanSupplier hasSucceeded) {
        return AwsRetryStrategy.standardRetryStrategy().toBuilder()
                .maxAttempts(10)
                .circuitBreakerEnabled(false)
                .backoffStrategy(SHORT)
                .treatAsThrottling(failure -> failure instanceof SdkServiceException response
                        ? isOverload(response)
                        : hasSucceeded.getAsBoolean())
                .throttlingBackoffStrategy(
                        BackoffStrategy.exponentialDelayHalfJitter(Duration.ofMillis(250), DELAY_MAX))
                .build();
    }

    /** Returns whether a response reports an overload or an outage of the store. */
    static boolean isOverload(SdkServiceException response) {
        return switch (response.statusCode()) {
            case 429, 500, 502, 503, 504 -> true;
            default -> false;
        };
    }
}
