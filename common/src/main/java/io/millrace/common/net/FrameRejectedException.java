package io.millrace.common.net;

import java.io.IOException;

/** The reason why a {@link BoundedFrameDecoder} closes its connection. The sender is at fault, so it has no stack trace. */
public final class FrameRejectedException extends IOException {
    /** The limit that the frame violated. */
    public enum Reason {
        /** The declared length is negative or above the limit. */
        INVALID_LENGTH,
        /** The rest of the frame did not arrive in time. */
        TIMED_OUT,
        /** The {@link ReceiveMemoryPool} was full and evicted this connection. */
        EVICTED
    }

    private final Reason reason;

    FrameRejectedException(Reason reason, String message) {
        super(message);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }

    @Override
    public synchronized Throwable fillInStackTrace() {
        return this;
    }
}
