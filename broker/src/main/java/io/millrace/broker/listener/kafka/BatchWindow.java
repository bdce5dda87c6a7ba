package io.millrace.broker.listener.kafka;

import io.millrace.shaded.kafka.common.message.ProduceRequestData;

/**
 * Limits the batches in flight of a producer that writes to many partitions with each request.
 *
 * <p>Kafka's Java producer sends all its batches, however small, whenever the socket accepts a request. Each takes a
 * whole {@code batch.size} of its memory until the response, so small batches in flight keep the next ones from growing.
 * Kafka avoids this because it reads one request at a time, through a small socket buffer
 * (docs/dev/storage.md#the-redo-log).
 */
final class BatchWindow {
    static final int BATCHES_MAX = 200;

    /** The limit once the window has been full. A producer that is short of memory puts fewer batches in a request. */
    static final int LATER_BATCHES_MAX = 64;

    /** Batches of this size cannot grow much with the default {@code batch.size}, so they do not count. */
    static final int FULL_BATCH_BYTES = 14 << 10;

    private final Runnable shrinkReceiveBuffer;
    private volatile int batchesPerRequest;
    private boolean hasBeenFull;

    /** @param shrinkReceiveBuffer runs when the window is first full */
    BatchWindow(Runnable shrinkReceiveBuffer) {
        this.shrinkReceiveBuffer = shrinkReceiveBuffer;
    }

    /** Records the latest request, on any thread. Producers such as librdkafka's send one batch each, and are exempt. */
    void onParsed(ProduceRequestData request) {
        int batches = 0;
        for (var topic : request.topicData()) {
            for (var partition : topic.partitionData()) {
                boolean isFull =
                        partition.records() != null && partition.records().sizeInBytes() >= FULL_BATCH_BYTES;
                batches += isFull ? 0 : 1;
            }
        }
        batchesPerRequest = batches == 1 || request.acks() == 0 ? 0 : batches;
    }

    /** Returns whether to stop reading with this many produce requests in flight. Runs on the event loop. */
    boolean isFull(int requests) {
        boolean isFull = (long) requests * batchesPerRequest >= (hasBeenFull ? LATER_BATCHES_MAX : BATCHES_MAX);
        if (isFull && !hasBeenFull) {
            hasBeenFull = true;
            shrinkReceiveBuffer.run();
        }
        return isFull;
    }
}
