package io.millrace.broker.listener.grpc.transport;

import io.millrace.common.net.ReadControl;
import io.millrace.common.net.ReceiveMemoryPool;
import io.netty.channel.Channel;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * The calls of one connection whose messages are admitted to the {@link ReceiveMemoryPool}, or wait for that.
 *
 * <p>A waiting call gets no more flow-control window, but it may already have a window for its whole message. The
 * connection therefore also stops reading, unless another call has an admitted message to finish.
 *
 * <p>Confined to the connection's event loop.
 */
final class CallAdmissions {
    private final ReceiveMemoryPool.Sender sender = new ReceiveMemoryPool.Sender();
    private final Set<GrpcCall> waiting = new HashSet<>();

    /** The bytes that each admitted message still lacks. */
    private final Map<GrpcCall, Integer> admitted = new HashMap<>();

    private final ReadControl reads;

    CallAdmissions(Channel channel, ReceiveMemoryPool pool) {
        this.reads = ReadControl.install(channel, pool, this::admittedBytes, this::onRead);
    }

    ReceiveMemoryPool.Sender sender() {
        return sender;
    }

    void onWaiting(GrpcCall call) {
        waiting.add(call);
        admitted.remove(call);
        updateReading();
    }

    /** @param admittedBytes the bytes that the call's admitted message lacks, or 0 if it has none */
    void onReceiving(GrpcCall call, int admittedBytes) {
        if (admittedBytes > 0) {
            admitted.put(call, admittedBytes);
        } else {
            admitted.remove(call);
        }
        if (!waiting.isEmpty()) {
            waiting.remove(call);
            updateReading();
        }
    }

    boolean isPaused() {
        return !waiting.isEmpty() && admitted.isEmpty();
    }

    private int admittedBytes() {
        return admitted.values().stream().max(Integer::compare).orElse(0);
    }

    /** On a slow link, a whole DATA frame can take seconds. With one admitted message, the bytes are likely its own. */
    private void onRead(int bytes) {
        if (admitted.size() == 1) {
            admitted.keySet().iterator().next().onProgress(bytes);
        }
    }

    private void updateReading() {
        reads.setWaiting(!waiting.isEmpty());
        reads.setReading(!isPaused());
    }
}
