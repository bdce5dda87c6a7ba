package io.millrace.copy.standby;

import static io.millrace.copy.standby.StandbyMessages.roleOf;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.copy.CopyListener;
import io.millrace.copy.SourceOptions;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.CheckpointClient;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.LogBounds;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.function.LongFunction;
import java.util.regex.Pattern;

/** A real copier whose checkpoints complete only when the test says so. Closing it is like a crash. */
final class SteppedCopier implements AutoCloseable {
    final MillraceClient target;
    private final MillraceClient source;
    private final MillraceClient standby;
    private final CopierLease lease;
    private final StandbySession session;

    /** @param connect creates a client of the standby that holds a version of its role */
    SteppedCopier(MillraceClient source, LongFunction<MillraceClient> connect) {
        this.source = source;
        standby = connect.apply(0);
        ConnectedCluster primary = new ConnectedCluster(source, "", connect, Await.TIMEOUT);
        ConnectedCluster here = new ConnectedCluster(standby, "", connect, Await.TIMEOUT);
        ClusterRole role = new Switchover(here, "test")
                .checkStart(
                        here.describe(),
                        new ClusterRole.Peer(primary.describe().getClusterId(), primary.address()),
                        roleOf(primary.describe()));
        lease = new CopierLease(new StandbyClient(standby), role, new CopyProgress(true), CopyListener.NONE);
        target = connect.apply(role.version());
        CopierStore store = CopierStore.open(target, 1);
        Pattern all = Pattern.compile(".*");
        var options = new SourceOptions("", null, Await.TIMEOUT, all, all, 1, false, null, null, all);
        session = StandbySession.open(
                lease, new MillracePrimary(source, target, store), target, store, options, CopyListener.NONE);
    }

    /** Returns when the standby has applied a checkpoint that started after this call. */
    void completeCheckpoint() {
        long startedMillis = Tasks.nowMillis();
        assertThat(Await.until(
                        "a checkpoint completes",
                        () -> session.copyOnce(Checkpoint.Log::getLastStable),
                        problems -> lease.progress.hasCheckpointSince(startedMillis)))
                .isEmpty();
    }

    /** Returns when the standby has applied a checkpoint without its stuck partitions . */
    void completePartialCheckpoint() {
        Await.until(
                "a checkpoint omits the stuck partitions",
                () -> session.copyOnce(Checkpoint.Log::getLastStable),
                problems -> problems.stream().anyMatch(it -> it.startsWith("checkpoints continue without")));
    }

    /** Takes one checkpoint, waits for its records, and returns whether it has completed. */
    boolean tryCheckpoint() {
        long startedMillis = Tasks.nowMillis();
        session.copyOnce(Checkpoint.Log::getLastStable);
        return lease.progress.hasCheckpointSince(startedMillis);
    }

    /** Copies the stable records, which are then ahead of the standby's checkpoint. */
    void copyRecords() {
        session.take();
        for (var partition : Checkpoints.partitionsOf(
                new CheckpointClient(source).take(Duration.ofSeconds(30)).getTopicsList())) {
            Await.until(
                    partition.name() + " is copied",
                    () -> session.take().isEmpty()
                            && LogBounds.read(standby, partition.name()).highWatermark()
                                    >= partition.log().getLastStable());
        }
    }

    @Override
    public void close() {
        session.close();
        lease.close();
        target.close();
        standby.close();
    }
}
