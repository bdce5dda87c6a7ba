package com.example.transfer;

import io.grpc.Status;
import java.time.Duration;

/** The retry policy of both actors. The generated clients never repeat a call by themselves. */
final class Retries {
    static final Duration DELAY = Duration.ofMillis(500);

    private Retries() {}

    /** Returns whether a call failed because of a restart, an election or overload, so that it can succeed later. */
    static boolean isRetriable(Throwable failure) {
        return switch (Status.fromThrowable(failure).getCode()) {
            case UNAVAILABLE, DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, ABORTED -> true;
            default -> false;
        };
    }
}
