package io.millrace.partition.replica.replay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import io.millrace.partition.replica.ReplicaGroup;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.TestDisk;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.routing.MemberId;
import io.millrace.testing.Await;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

class ProducerStateManagerTest {
    private static final ActorTestKit KIT = ActorTestKit.create("history", RaftFixtures.CONFIG);

    private final TestDisk disk = new TestDisk();
    private final CountDownLatch writeStarted = new CountDownLatch(1);
    private final CountDownLatch writeReleased = new CountDownLatch(1);

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    /** Returns a disk on which an operation on a producer state snapshot blocks until the test releases it. */
    private Disk diskWithBlockingSnapshots(String operation) {
        return new Disk() {
            @Override
            public Storage storageOf(MemberId replica) {
                Storage storage = disk.storageOf(replica);
                return (Storage) Proxy.newProxyInstance(
                        Storage.class.getClassLoader(), new Class<?>[] {Storage.class}, (proxy, method, arguments) -> {
                            if (method.getName().equals(operation)
                                    && ((String) arguments[0]).startsWith("producers-")) {
                                writeStarted.countDown();
                                writeReleased.await();
                            }
                            try {
                                return method.invoke(storage, arguments);
                            } catch (InvocationTargetException e) {
                                throw e.getCause();
                            }
                        });
            }

            @Override
            public void delete(MemberId replica) {
                throw new UnsupportedOperationException();
            }

            @Override
            public void quarantine(MemberId replica) {
                throw new UnsupportedOperationException();
            }

            @Override
            public DiskSpace space() {
                return DiskSpace.NORMAL;
            }
        };
    }

    /** Loading creates the replica's directory, and deletes the snapshots that are ahead of the log. */
    @Test
    void replicaDoesNotTerminateWhileItLoadsItsSnapshot() throws IOException, InterruptedException {
        disk.storage.create("producers-00000000000000000009.snapshot").close();
        ReplicaGroup group = new ReplicaGroup(
                KIT,
                broker -> diskWithBlockingSnapshots("delete"),
                ReplicaGroup.STABLE_RAFT,
                2,
                PartitionSettings.DEFAULT,
                1);

        assertStopWaitsForTheDisk(group);
    }

    /** Regression test: snapshot files appeared after the replica's directory had been deleted. */
    @Test
    void replicaDoesNotTerminateBeforeItsSnapshotIsWritten() throws InterruptedException {
        ReplicaGroup group = new ReplicaGroup(
                KIT,
                broker -> diskWithBlockingSnapshots("create"),
                ReplicaGroup.STABLE_RAFT,
                1,
                PartitionSettings.DEFAULT,
                LogSettings.DEFAULT.withSegmentBytes(1_000),
                1);
        var leader = group.awaitLeader(0).leaderRef().orElseThrow();
        for (int i = 0; i < 10; i++) {
            group.produce(leader, "value " + i);
        }
        assertStopWaitsForTheDisk(group);
        assertThat(disk.storage.list()).anyMatch(name -> name.startsWith("producers-"));
    }

    private void assertStopWaitsForTheDisk(ReplicaGroup group) throws InterruptedException {
        assertThat(writeStarted.await(RaftFixtures.TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                .isTrue();

        CompletableFuture<Void> closing = CompletableFuture.runAsync(group::close);
        Await.untilAsserted(() -> assertThat(group.openLogs().count()).isZero());
        assertThatThrownBy(() -> closing.get(200, TimeUnit.MILLISECONDS)).isInstanceOf(TimeoutException.class);
        writeReleased.countDown();
        closing.join();
    }
}
