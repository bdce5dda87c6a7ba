package io.millrace.client.internal.network;

import io.millrace.client.common.FailureReason;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.ClusterView.TopicView;
import io.millrace.client.internal.util.Timers;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.v1.GetMetadataResponse;
import io.millrace.protocol.v1.Topic;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Which broker leads which partition, as far as the client has heard: from its own questions, of which at most one a topic is
 * under way, and from the hints of brokers that were asked although they do not lead. Asked again after a failure, and when it has grown old.
 */
public final class MetadataCache {
    private final List<HostPort> bootstrap;
    private final Duration maxAge;
    private final Timers timers;
    private final Function<String, CompletableFuture<GetMetadataResponse>> source;
    private final ConcurrentMap<String, CompletableFuture<TopicView>> underWay = new ConcurrentHashMap<>();
    private volatile ClusterView view = ClusterView.EMPTY;

    /**
     * Empty.
     *
     * @param bootstrap whom to ask first, and when no broker that was heard of answers
     * @param maxAge after which a topic that is in use is asked for again
     * @param source asks any broker about one topic
     */
    MetadataCache(
            List<HostPort> bootstrap,
            Duration maxAge,
            Timers timers,
            Function<String, CompletableFuture<GetMetadataResponse>> source) {
        this.bootstrap = bootstrap;
        this.maxAge = maxAge;
        this.timers = timers;
        this.source = source;
    }

    /** The topic, at once if it is known; fails with UNKNOWN_TOPIC, or if nobody answers in time. */
    public CompletableFuture<TopicView> topic(String name) {
        TopicView known = known(name);
        if (known == null) {
            return lookFor(name);
        }
        if (isOld(known)) {
            refreshInBackground(name);
        }
        return CompletableFuture.completedFuture(known);
    }

    /** The topic, however old that is; null if it is not known. Cheap enough for each record, which a look at the clock is not. */
    public @Nullable TopicView known(String name) {
        return view.topics().get(name);
    }

    /** Asks for the topic if it is not known or has grown old, and does not wait. */
    public void keepFresh(String name) {
        var unused = topic(name);
    }

    /** The topic as it is, or was a moment ago; fails as {@link #topic}. */
    public CompletableFuture<TopicView> recent(String name) {
        TopicView known = known(name);
        return known == null || isOld(known) ? lookFor(name) : CompletableFuture.completedFuture(known);
    }

    /** A question that is under way may have been answered before the topic was created: its no does not count for who comes later. */
    private CompletableFuture<TopicView> lookFor(String name) {
        CompletableFuture<TopicView> earlier = underWay.get(name);
        return earlier == null
                ? refresh(name)
                : earlier.exceptionallyCompose(thrown -> Futures.failure(thrown).reason() == FailureReason.UNKNOWN_TOPIC
                        ? refresh(name)
                        : CompletableFuture.failedFuture(thrown));
    }

    private boolean isOld(TopicView known) {
        return timers.nanoTime() - known.learnedAtNanos() > maxAge.toNanos();
    }

    /** What batches of the topic may be compressed with, as far as that is known. */
    public CompressionTypes compressionOf(String topic) {
        TopicView known = known(topic);
        return known == null ? CompressionTypes.ANY : known.compression();
    }

    Optional<HostPort> leaderAddress(String topic, int partition) {
        return view.leaderAddress(topic, partition);
    }

    /** Where the partition has replicas that do not lead, as far as is known. */
    List<HostPort> followerAddresses(String topic, int partition) {
        return view.followerAddresses(topic, partition);
    }

    /** Where the partition has replicas in this rack, as far as is known. */
    List<HostPort> replicaAddressesIn(String rack, String topic, int partition) {
        return view.replicaAddressesIn(rack, topic, partition);
    }

    /** Every address that may answer: the brokers', then those given at the start; each once, never empty. */
    List<HostPort> addresses() {
        Set<HostPort> addresses = new LinkedHashSet<>(view.brokers().values());
        addresses.addAll(bootstrap);
        return List.copyOf(addresses);
    }

    /** Learns from a failure, and asks again where that alone is not enough. */
    void partitionFailed(String topic, int partition, HostPort asked, MillraceException failure) {
        Optional<Hint> hint = Hint.in(failure);
        if (hint.isPresent()) {
            Hint leader = hint.get();
            update(v ->
                    v.withBroker(leader.brokerId(), leader.address()).withLeader(topic, partition, leader.brokerId()));
        } else {
            update(v -> v.leaderAddress(topic, partition).filter(asked::equals).isPresent()
                    ? v.withLeader(topic, partition, null)
                    : v);
        }
        refreshInBackground(topic);
    }

    /** Learns from a broker that another one leads. */
    void leads(String topic, int partition, int broker) {
        HostPort address = view.brokers().get(broker);
        if (address == null) {
            refreshInBackground(topic);
        } else if (!view.leaderAddress(topic, partition).equals(Optional.of(address))) {
            update(v -> v.withLeader(topic, partition, broker));
        }
    }

    void learn(GetMetadataResponse answer) {
        long now = timers.nanoTime();
        update(v -> v.updated(answer, now));
    }

    public void learn(Topic topic) {
        long now = timers.nanoTime();
        update(v -> v.withTopic(topic, now));
    }

    public void forget(String topic) {
        update(v -> v.withoutTopic(topic));
    }

    /** The topic as a broker has it now, whatever is known. */
    public CompletableFuture<TopicView> refresh(String name) {
        CompletableFuture<TopicView> mine = new CompletableFuture<>();
        CompletableFuture<TopicView> first = underWay.putIfAbsent(name, mine);
        if (first != null) {
            return first;
        }
        Futures.then(
                source.apply(name),
                answer -> {
                    underWay.remove(name);
                    learn(answer);
                    TopicView topic = known(name);
                    if (topic == null) {
                        mine.completeExceptionally(unknownTopic(name));
                    } else {
                        mine.complete(topic);
                    }
                },
                failure -> {
                    underWay.remove(name);
                    if (failure.reason() == FailureReason.UNKNOWN_TOPIC) {
                        forget(name);
                    }
                    mine.completeExceptionally(failure);
                });
        return mine;
    }

    private static MillraceException unknownTopic(String name) {
        return new MillraceException(
                FailureReason.UNKNOWN_TOPIC, "there is no topic '" + name + "'", Map.of("topic", name));
    }

    @SuppressWarnings("FutureReturnValueIgnored") // Whoever needs the answer asks for it, and sees the failure.
    private void refreshInBackground(String name) {
        refresh(name);
    }

    private synchronized void update(UnaryOperator<ClusterView> change) {
        view = change.apply(view);
    }

    /** The leader that a broker names when it is not the leader itself. */
    record Hint(int brokerId, HostPort address) {
        static Optional<Hint> in(MillraceException failure) {
            String id = failure.metadata().get("leader");
            String address = failure.metadata().get("leader_address");
            if (failure.reason() != FailureReason.NO_LEADER || id == null || address == null) {
                return Optional.empty();
            }
            try {
                return Optional.of(new Hint(Integer.parseInt(id), HostPort.parse(address)));
            } catch (IllegalArgumentException e) {
                // No hint that could be followed: as if there were none.
                return Optional.empty();
            }
        }
    }
}
