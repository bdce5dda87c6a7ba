package io.millrace.requests.memory;

import io.millrace.common.net.ReceiveMemoryPool;

/**
 * The memory of the small responses that wait in one stream, such as acknowledgements and errors.
 *
 * <p>They cannot be rejected like a reservation in the {@link ResponseMemoryPool}, because their requests have already
 * been handled. They are charged to the stream's receive memory instead, so a full pool evicts the stream that has
 * waited longest for its client. They are charged in blocks, so a client that keeps up does not touch the pool.
 *
 * <p>Thread-safe.
 */
public final class ResponseBacklog {
    /** The approximate heap size of an error that repeats a long topic name. */
    private static final long RESPONSE_BYTES = 1 << 10;

    private static final int RESPONSES_PER_BLOCK = 8;

    private final ReceiveMemoryPool.Account account;
    private int count;

    /** Creates a backlog. The listener closes the account when the stream ends, and ends the stream on eviction. */
    public ResponseBacklog(ReceiveMemoryPool.Account account) {
        this.account = account;
    }

    /** Counts a response until it has been sent. */
    public <T> OutboundResponse<T> track(OutboundResponse<T> response) {
        add(1);
        Runnable onSent = response.onSent();
        return new OutboundResponse<>(response.message(), response.files(), () -> {
            add(-1);
            onSent.run();
        });
    }

    /** Sets the number of waiting responses, for a stream that has its own queue. */
    public synchronized void setCount(int responses) {
        int blocks = responses / RESPONSES_PER_BLOCK - count / RESPONSES_PER_BLOCK;
        count = responses;
        if (blocks > 0) {
            account.charge(blocks * RESPONSE_BYTES * RESPONSES_PER_BLOCK);
        } else if (blocks < 0) {
            account.release(-blocks * RESPONSE_BYTES * RESPONSES_PER_BLOCK);
        }
    }

    private synchronized void add(int responses) {
        setCount(count + responses);
    }
}
