package io.millrace.client.internal.consumer;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.WorkerSettings;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class WorkerPoolTest {
    private static ConsumerRecord record(int partition, long offset) {
        return new ConsumerRecord(new TopicPartition("orders", partition), offset, 0, null, null, List.of());
    }

    /** The offset tracker cannot provide this, because it forgets a record once its partition is reassigned. */
    @Test
    void reportsWhetherAHandlerIsRunning() throws InterruptedException {
        CountDownLatch started = new CountDownLatch(1);
        CountDownLatch release = new CountDownLatch(1);
        WorkerPool.OwnershipCheck ownership = new WorkerPool.OwnershipCheck() {
            @Override
            public boolean isSuspended() {
                return false;
            }

            @Override
            public boolean owns(ConsumerRecord record) {
                return true;
            }
        };
        WorkerPool workers = new WorkerPool(
                WorkerSettings.DEFAULT,
                record -> {
                    started.countDown();
                    release.await();
                },
                ownership,
                record -> {},
                () -> {});
        assertThat(workers.isHandling()).isFalse();
        assertThat(workers.offer(record(0, 1))).isTrue();
        started.await();
        assertThat(workers.isHandling()).isTrue();
        release.countDown();
        workers.stop().join();
        assertThat(workers.isHandling()).isFalse();
    }

    @Test
    void queueIsBoundedInBytesButTakesOneRecordOfAnySize() {
        WorkerPool.OwnershipCheck suspended = new WorkerPool.OwnershipCheck() {
            @Override
            public boolean isSuspended() {
                return true;
            }

            @Override
            public boolean owns(ConsumerRecord record) {
                return true;
            }
        };
        var large = new ConsumerRecord(
                new TopicPartition("orders", 0), 0, 0, null, Bytes.wrap(new byte[5 << 20]), List.of());
        try (var workers = new WorkerPool(
                WorkerSettings.DEFAULT.withWorkers(4), record -> {}, suspended, record -> {}, () -> {})) {
            assertThat(workers.offer(large)).isTrue();
            Await.until("the worker has taken the first record", () -> workers.offer(large));
            assertThat(workers.offer(large)).isFalse();
        }
    }

    /** A partition may be reassigned to another member while its records are queued. */
    @Test
    void recordOfAReassignedPartitionIsSkippedAndNotCountedAsHandled() throws InterruptedException {
        List<Long> handled = new CopyOnWriteArrayList<>();
        List<Long> done = new CopyOnWriteArrayList<>();
        AtomicInteger checks = new AtomicInteger();
        CountDownLatch both = new CountDownLatch(2);
        WorkerPool.OwnershipCheck ownership = new WorkerPool.OwnershipCheck() {
            @Override
            public boolean isSuspended() {
                return checks.incrementAndGet() == 1; // the worker waits while suspended
            }

            @Override
            public boolean owns(ConsumerRecord record) {
                return record.topicPartition().partition() == 0;
            }
        };
        try (WorkerPool workers = new WorkerPool(
                WorkerSettings.DEFAULT,
                record -> handled.add(record.offset()),
                ownership,
                record -> {
                    done.add(record.offset());
                    both.countDown();
                },
                () -> {})) {
            assertThat(workers.offer(record(0, 1))).isTrue();
            assertThat(workers.offer(record(1, 2))).isTrue();
            assertThat(workers.offer(record(0, 3))).isTrue();
            assertThat(both.await(Await.TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
        }
        assertThat(handled).containsExactly(1L, 3L);
        assertThat(done).containsExactly(1L, 3L);
    }
}
