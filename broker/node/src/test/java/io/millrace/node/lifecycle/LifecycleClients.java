package io.millrace.node.lifecycle;

import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.model.Payload;
import io.millrace.raft.runtime.CallbackRef;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/** The clients and routers of a {@link LifecycleSimulation}. Each request follows the directory of one broker. */
final class LifecycleClients {
    private static final long RETRY_MICROS = 200_000;

    enum Operation {
        WRITE,
        /** A linearizable read of the end offset. */
        READ_END,
        /** A fetch of existing records. */
        FETCH,
        /** A fetch that waits at the end of the log. */
        POLL
    }

    private record Sent(SimulatedNode node, SimulatedTopic topic) {}

    private final LifecycleCluster cluster;
    private final Map<Long, Sent> inFlight = new TreeMap<>();
    private long lastRequestId;
    private long generation;
    private long summaryReads;

    LifecycleClients(LifecycleCluster cluster) {
        this.cluster = cluster;
    }

    /** Repeats an action with this mean interval, until {@link #stop}. */
    void every(long meanMillis, Runnable action) {
        long started = generation;
        cluster.brokers.after(cluster.random.nextLong(2_000 * meanMillis), () -> {
            if (generation == started) {
                action.run();
                every(meanMillis, action);
            }
        });
    }

    void stop() {
        generation++;
    }

    /** Sends one request through any broker, and does not repeat it. */
    void send(SimulatedTopic topic, Operation operation) {
        send(cluster.anyOf(cluster.brokerIds), topic, operation, reply -> {});
    }

    /** Repeats a write through one broker until it succeeds. The brokers must not crash in the meantime. */
    void writeUntilDone(int router, SimulatedTopic topic, Runnable onDone) {
        send(router, topic, Operation.WRITE, reply -> {
            if (reply instanceof PartitionReply.Result) {
                onDone.run();
            } else {
                cluster.brokers.after(RETRY_MICROS, () -> writeUntilDone(router, topic, onDone));
            }
        });
    }

    private void send(int router, SimulatedTopic topic, Operation operation, Consumer<PartitionReply> client) {
        SimulatedNode origin = cluster.brokers.process(router);
        if (origin == null) {
            return;
        }
        OptionalInt leader = origin.directory.leaderOf(topic);
        SimulatedNode target = leader.isPresent() && cluster.brokers.canReach(router, leader.getAsInt())
                ? cluster.brokers.process(leader.getAsInt())
                : null;
        cluster.check(!cluster.leadersAreFixed || target != null, topic, "a client finds no leader");
        if (leader.isEmpty()) {
            topic.brokers.forEach(broker -> cluster.brokers.send(
                    router,
                    broker,
                    node -> node.tell(
                            new LifecycleEvent.MessageArrived(topic.idOn(broker), ReplicaMessage.Open.INSTANCE))));
        }
        if (target == null) {
            client.accept(new PartitionReply.NotLeader(0, leader));
            return;
        }
        LongConsumer endCheck = topic.group.beginEndRead();
        inFlight.put(++lastRequestId, new Sent(target, topic));
        target.request(topic, request(topic, operation, new CallbackRef<>(reply -> {
            check(topic, reply, endCheck);
            client.accept(reply);
        })));
    }

    private PartitionCommand.Request request(
            SimulatedTopic topic, Operation operation, ActorRef<PartitionReply> replyTo) {
        return switch (operation) {
            case WRITE -> new PartitionCommand.Produce(lastRequestId, Payload.EMPTY, 1, replyTo);
            case READ_END ->
                new PartitionCommand.GetOffsets(
                        lastRequestId, OptionalLong.empty(), ReadMode.LEADER.asLinearizable(), replyTo);
            case FETCH -> new PartitionCommand.Fetch(lastRequestId, 0, 1, 1, 0, replyTo);
            case POLL ->
                new PartitionCommand.Fetch(
                        lastRequestId, topic.group.endOffset(), 1, 1, cluster.random.nextLong(15_000), replyTo);
        };
    }

    private void check(SimulatedTopic topic, PartitionReply reply, LongConsumer endCheck) {
        cluster.check(inFlight.remove(reply.requestId()) != null, topic, "a request gets two responses");
        if (cluster.leadersAreFixed && !(reply instanceof PartitionReply.Result)) {
            cluster.check(false, topic, "a client gets " + reply);
        }
        if (reply instanceof PartitionReply.Offsets offsets
                && offsets.highWatermark() != SimulatedRun.CHECKED_ELSEWHERE) {
            endCheck.accept(offsets.highWatermark());
            summaryReads++;
        }
    }

    /** Returns the topics with a request that has no response, although its broker has not crashed. */
    List<SimulatedTopic> waitingTopics() {
        return inFlight.values().stream()
                .filter(sent -> sent.node().isAlive())
                .map(Sent::topic)
                .toList();
    }

    /** Returns how many linearizable reads were served from a summary. */
    long summaryReads() {
        return summaryReads;
    }
}
