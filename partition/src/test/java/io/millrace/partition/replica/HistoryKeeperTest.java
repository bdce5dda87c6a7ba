package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import io.millrace.partition.log.LogSettings;
import io.millrace.partition.log.Storage;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

class HistoryKeeperTest {
    private static final ActorTestKit KIT = ActorTestKit.create("history", ReplicaGroup.CONFIG);

    private final TestDisk disk = new TestDisk();
    private final CountDownLatch begun = new CountDownLatch(1);
    private final CountDownLatch mayGoOn = new CountDownLatch(1);

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    /** Returns a disk on which creating a producer state snapshot blocks until the test releases it. */
    private Disk slowForHistory() {
        return new Disk() {
            @Override
            public Storage storageOf(ReplicaId replica) {
                Storage storage = disk.storageOf(replica);
                return (Storage) Proxy.newProxyInstance(
                        Storage.class.getClassLoader(), new Class<?>[] {Storage.class}, (proxy, method, arguments) -> {
                            if (method.getName().equals("create") && ((String) arguments[0]).startsWith("producers-")) {
                                begun.countDown();
                                mayGoOn.await();
                            }
                            try {
                                return method.invoke(storage, arguments);
                            } catch (InvocationTargetException e) {
                                throw e.getCause();
                            }
                        });
            }

            @Override
            public void delete(ReplicaId replica) {
                throw new UnsupportedOperationException();
            }

            @Override
            public void setAside(ReplicaId replica) {
                throw new UnsupportedOperationException();
            }

            @Override
            public DiskSpace space() {
                return DiskSpace.NORMAL;
            }
        };
    }

    /** Regression test: snapshot files appeared after the replica's directory had been deleted. */
    @Test
    void replicaDoesNotTerminateBeforeItsSnapshotIsWritten() throws InterruptedException {
        ReplicaGroup group = new ReplicaGroup(
                KIT,
                broker -> slowForHistory(),
                ReplicaGroup.PATIENT_RAFT,
                1,
                PartitionSettings.DEFAULT,
                LogSettings.DEFAULT.withSegmentBytes(1_000),
                1);
        var leader = group.awaitLeader(0).leaderRef().orElseThrow();
        for (int i = 0; i < 10; i++) {
            group.produce(leader, "value " + i);
        }
        assertThat(begun.await(ReplicaGroup.PATIENCE.toSeconds(), TimeUnit.SECONDS))
                .isTrue();

        CompletableFuture<Void> end = CompletableFuture.runAsync(group::close);
        KIT.createTestProbe().awaitAssert(ReplicaGroup.PATIENCE, () -> {
            assertThat(group.openLogs().count()).isZero();
            return null;
        });
        assertThatThrownBy(() -> end.get(200, TimeUnit.MILLISECONDS)).isInstanceOf(TimeoutException.class);
        mayGoOn.countDown();
        end.join();
        assertThat(disk.storage.list()).anyMatch(name -> name.startsWith("producers-"));
    }
}
