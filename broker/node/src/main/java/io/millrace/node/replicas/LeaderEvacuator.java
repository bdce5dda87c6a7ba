package io.millrace.node.replicas;

import akka.Done;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Props;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.routing.LeaderView;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.PartitionKey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The trigger for moving all leadership off this broker when it shuts down or is drained. A {@link LeadershipDrain} actor
 * performs the transfers.
 */
public final class LeaderEvacuator {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderEvacuator.class);

    /** Slightly less than the timeout of Akka's shutdown phase {@code before-service-unbind}. */
    private static final Duration SHUTDOWN_TIMEOUT = Duration.ofSeconds(6);

    private static final Duration DRAIN_TIMEOUT = Duration.ofMinutes(1);

    private final ActorSystem<?> system;
    private final int brokerId;
    private final MetadataView view;
    private final LeaderView leaders;
    private final PeerRouter replicas;
    private final LongSupplier monotonicMillis;

    private boolean draining;

    public LeaderEvacuator(
            ActorSystem<?> system,
            int brokerId,
            MetadataView view,
            LeaderView leaders,
            PeerRouter replicas,
            LongSupplier monotonicMillis) {
        this.system = system;
        this.brokerId = brokerId;
        this.view = view;
        this.leaders = leaders;
        this.replicas = replicas;
        this.monotonicMillis = monotonicMillis;
    }

    /** Transfers leadership away, and completes when that is done or has timed out. Thread-safe. */
    public CompletionStage<Done> evacuateForShutdown() {
        return evacuate(SHUTDOWN_TIMEOUT);
    }

    /**
     * Transfers leadership away if a drain of this broker has just begun. Leaders move first and all at once; the
     * controller then reassigns the replicas a few at a time. Not thread-safe.
     */
    public void evacuateIfDrainStarted(ClusterMetadata metadata) {
        boolean wasDraining = draining;
        draining = metadata.draining().contains(brokerId);
        if (draining && !wasDraining) {
            var _ = evacuate(DRAIN_TIMEOUT);
        }
    }

    private CompletionStage<Done> evacuate(Duration timeout) {
        long startMillis = monotonicMillis.getAsLong();
        CompletableFuture<LeadershipDrain.Result> finished = new CompletableFuture<>();
        system.systemActorOf(
                LeadershipDrain.create(this::localLeaders, replicas, timeout, finished),
                "leadership-drain-" + startMillis,
                Props.empty());
        return finished.thenApply(result -> {
            LOG.info(
                    "Transferred leadership of {} of {} Raft groups to other brokers in {} ms",
                    result.transferred(),
                    result.transferred() + result.retained(),
                    monotonicMillis.getAsLong() - startMillis);
            return Done.done();
        });
    }

    /** Always includes the metadata replica, because the leader directory does not track the metadata group. */
    private List<ReplicaId> localLeaders() {
        List<ReplicaId> result = new ArrayList<>();
        result.add(MetadataReplica.idOn(brokerId));
        for (TopicMetadata topic : view.current().topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                boolean ledLocally = leaders.leaderOf(new PartitionKey(topic.id(), partition))
                        .filter(leader -> leader.broker().equals(OptionalInt.of(brokerId)))
                        .isPresent();
                if (ledLocally) {
                    result.add(new ReplicaId(topic.name(), topic.id(), partition, brokerId));
                }
            }
        }
        return result;
    }
}
