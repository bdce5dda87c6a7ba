package io.millrace.node.passivation;

import akka.actor.Cancellable;
import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.routing.ReplicaMessage;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/** The messages that wait at a {@link ReplicaProxy}, in their order of arrival. The proxy's lock guards it. */
final class HeldMessages {
    private static final long BYTES_MAX = Runtime.getRuntime().maxMemory() / 16;
    private static final int OVERHEAD_BYTES = 512;

    private record FetchKey(long requestId, ActorRef<PartitionReply> replyTo) {}

    /** A message, from its arrival until it is served, forwarded or rejected. */
    static final class Held {
        final ReplicaMessage message;
        final long arrivalMillis;
        /** The latest round of reports that had begun when it arrived. */
        final long round;

        @Nullable Cancellable timer;

        Held(ReplicaMessage message, long arrivalMillis, long round) {
            this.message = message;
            this.arrivalMillis = arrivalMillis;
            this.round = round;
        }

        private Object key() {
            return message instanceof PartitionCommand.Fetch fetch
                    ? new FetchKey(fetch.requestId(), fetch.replyTo())
                    : this;
        }

        private long sizeBytes() {
            return OVERHEAD_BYTES + (message instanceof PartitionCommand.Produce produce ? produce.sizeBytes() : 0L);
        }
    }

    private final Map<Object, Held> messages = new LinkedHashMap<>(2);
    private final AtomicLong brokerBytes;

    /** @param brokerBytes the size of the messages that wait at all proxies */
    HeldMessages(AtomicLong brokerBytes) {
        this.brokerBytes = brokerBytes;
    }

    /** Adds a message, or rejects it and returns false if the broker holds too many. */
    boolean add(Held held) {
        if (brokerBytes.get() >= BYTES_MAX || messages.putIfAbsent(held.key(), held) != null) {
            reject(held.message, id -> new PartitionReply.Overloaded(id, BYTES_MAX));
            return false;
        }
        brokerBytes.addAndGet(held.sizeBytes());
        return true;
    }

    boolean contains(Held held) {
        return held.equals(messages.get(held.key()));
    }

    void remove(Held held) {
        if (messages.remove(held.key(), held)) {
            brokerBytes.addAndGet(-held.sizeBytes());
            if (held.timer != null) {
                held.timer.cancel();
            }
        }
    }

    void cancel(PartitionCommand.CancelFetch cancel) {
        Optional.ofNullable(messages.get(new FetchKey(cancel.requestId(), cancel.replyTo())))
                .ifPresent(this::remove);
    }

    List<Held> all() {
        return List.copyOf(messages.values());
    }

    boolean isEmpty() {
        return messages.isEmpty();
    }

    /** Responds to a message, if it expects a response. */
    static void reject(ReplicaMessage message, LongFunction<PartitionReply> reply) {
        if (message instanceof PartitionCommand.Request request) {
            request.replyTo().tell(reply.apply(request.requestId()));
        }
    }
}
