package io.millrace.client.internal.queue;

import io.millrace.protocol.v1.ReceiveRequest;

/**
 * The flow control of a queue consumer in bytes. Like QUIC's MAX_DATA, it limits the total size of a stream's messages.
 *
 * <p>A message takes capacity while it is prefetched, and while its settlement is unconfirmed. It takes none while the
 * application has it, because the application may wait for more messages before it settles any. Not thread-safe.
 */
final class ReceiveWindow {
    private long capacityBytes;
    private long usedBytes;
    private long receivedBytes;
    private long sentLimit;
    private boolean resized;

    ReceiveWindow(long capacityBytes) {
        this.capacityBytes = capacityBytes;
    }

    void resize(long newCapacityBytes) {
        capacityBytes = newCapacityBytes;
        resized = true;
    }

    void onReceived(int bytes) {
        receivedBytes += bytes;
    }

    /** Takes capacity, or frees it if the number is negative. */
    void use(int bytes) {
        usedBytes += bytes;
    }

    void onDisconnected() {
        receivedBytes = 0;
        sentLimit = 0;
    }

    /**
     * Adds the limit to a request. A request without credits or settlements is sent only to raise a limit that the
     * broker has reached, or to lower the limit after a resize.
     *
     * @param wantsMessages whether the limit may rise
     * @return whether the request must be sent
     */
    boolean addTo(ReceiveRequest.Builder request, boolean wantsMessages) {
        long possible = receivedBytes + Math.max(0, capacityBytes - usedBytes);
        long limit = wantsMessages ? possible : Math.min(possible, sentLimit);
        boolean reopens = sentLimit <= receivedBytes && limit > receivedBytes;
        boolean shrinks = resized && limit < sentLimit;
        resized = false;
        if (request.getCredits() == 0 && request.getSettlementsCount() == 0 && !reopens && !shrinks) {
            return false;
        }
        request.setTotalBytesLimit(limit);
        sentLimit = limit;
        return true;
    }
}
