package io.millrace.copy;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.FakeCluster;
import io.millrace.client.MillraceClient;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.log.LogBounds;
import io.millrace.copy.log.RecordCopier;
import io.millrace.copy.log.RecordSource;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class RecordCopierTest {
    private final CompletableFuture<LogBounds> slowBounds = new CompletableFuture<>();

    @Test
    void failureOfAPartitionThatIsNotAwaitedDoesNotEndTheWait() {
        List<Topic> topics = List.of(Topic.newBuilder()
                .setName("orders")
                .addPartitions(Log.newBuilder().setEnd(-1))
                .addPartitions(Log.newBuilder().setEnd(0))
                .build());
        RecordSource source = (partition, offset, bytesMax) ->
                new RecordSource.Chunk(List.of(), offset, false, (importer, saved) -> {});
        try (var cluster = new FakeCluster(1);
                var client =
                        MillraceClient.builder().bootstrap(cluster.bootstrap()).build();
                var copier = new RecordCopier(source, client, new FirstFailsAndSecondIsSlow(), Duration.ofMinutes(1))) {
            copier.update(topics);
            AtomicInteger checksAfterFailure = new AtomicInteger();

            copier.awaitCopied(topics, log -> {
                if (!copier.failures().isEmpty() && checksAfterFailure.incrementAndGet() > 3) {
                    slowBounds.complete(new LogBounds(0, 0, 0));
                }
                return log.getEnd();
            });

            assertThat(copier.positionOf(new Partition(topics.get(0), 1))).isZero();
        }
    }

    private final class FirstFailsAndSecondIsSlow implements RecordCopier.Rules {
        @Override
        public LogBounds open(Partition partition) {
            CopyException.refuseIf(partition.number() == 0, "damaged");
            return Tasks.await(slowBounds);
        }

        @Override
        public void onDeleted(Partition partition, long from, long until) {}

        @Override
        public void onCompacted(Partition partition, long from, long until) {}

        @Override
        public String onDifference(Partition partition) {
            return "";
        }
    }
}
