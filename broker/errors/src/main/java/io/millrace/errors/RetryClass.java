package io.millrace.errors;

import io.millrace.common.pacing.Backoff;
import java.time.Duration;

/**
 * Whether and when a failed request can be repeated.
 *
 * @param temporary whether the same session may succeed later
 * @param delay the wait to suggest to the client, or zero if it must not retry automatically
 */
public record RetryClass(boolean temporary, Duration delay) {
    static final RetryClass NEVER = new RetryClass(false, Duration.ZERO);

    /** The request may have taken effect, so only the caller knows whether a retry is safe. */
    static final RetryClass IF_REPEATABLE = new RetryClass(true, Duration.ZERO);

    /** A client can retry on a new connection, but an open stream cannot. */
    static final RetryClass WITH_NEW_SESSION = new RetryClass(false, Backoff.BUSY.delay());

    /** The approximate time to write a transaction's markers. */
    static final RetryClass AFTER_TRANSACTION = afterMillis(20);

    static final RetryClass AFTER_OVERLOAD = new RetryClass(true, Backoff.BUSY.delay());
    static final RetryClass AFTER_ELECTION = new RetryClass(true, Backoff.ELECTION.delay());
    static final RetryClass AFTER_STARTUP = new RetryClass(true, Backoff.UNAVAILABLE.delay());

    /** An operator has to act, for example to free disk space. */
    static final RetryClass AFTER_INTERVENTION = new RetryClass(true, Backoff.FAULT.delay());

    static RetryClass afterMillis(long millis) {
        return new RetryClass(true, Duration.ofMillis(millis));
    }
}
