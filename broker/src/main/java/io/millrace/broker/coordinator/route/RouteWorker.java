package io.millrace.broker.coordinator.route;

import io.millrace.broker.coordinator.route.state.RouteCounts;
import io.millrace.broker.coordinator.route.state.RouteEffect;
import io.millrace.broker.coordinator.route.state.RouteRecord;
import io.millrace.broker.coordinator.route.state.StepResult;
import io.millrace.broker.coordinator.transfer.InternalProducer;
import io.millrace.broker.coordinator.transfer.PartitionReader;
import io.millrace.broker.coordinator.transfer.TargetRules;
import io.millrace.broker.coordinator.transfer.model.ReadResult;
import io.millrace.broker.coordinator.transfer.model.WriteId;
import io.millrace.broker.coordinator.transfer.model.WriteResult;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.error.ApiException;
import io.millrace.broker.filter.FilterScan;
import io.millrace.broker.filter.RecordFilter;
import io.millrace.broker.routing.PartitionKey;
import io.millrace.partition.net.ClientText;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.record.StoredRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** The performer of the steps of routes. It keeps no records between a scan and its copy. Thread-safe. */
public final class RouteWorker {
    private static final int SCAN_RECORDS_MAX = 1_000;
    private static final long SCAN_WAIT_MILLIS = 5_000;
    private static final int PROBLEM_LENGTH_MAX = 300;

    private final PartitionReader reader;
    private final InternalProducer producer;
    private final Function<ApiError, String> errorText;

    /** @param errorText returns the message of an error for operators */
    public RouteWorker(PartitionReader reader, InternalProducer producer, Function<ApiError, String> errorText) {
        this.reader = reader;
        this.producer = producer;
        this.errorText = errorText;
    }

    /** Makes one attempt. A failure is a result, so that the state machine can report it, and stop a deleted route. */
    CompletionStage<StepResult> perform(RouteEffect.Step step) {
        RouteRecord.Progress progress = step.progress();
        PartitionKey source = new PartitionKey(step.route().sourceId(), progress.partition());
        CompletionStage<StepResult> result =
                switch (step.kind()) {
                    case SCAN ->
                        reader.read(
                                source,
                                progress.nextOffset(),
                                SCAN_RECORDS_MAX,
                                WriteId.BATCH_BYTES_MAX,
                                SCAN_WAIT_MILLIS,
                                read -> producer.rules(step.route().targetId())
                                        .filter(rules -> !read.topicDeleted())
                                        .map(rules -> select(step, read, rules))
                                        .orElse(new StepResult.Failed("a topic was deleted")));
                    // The scan has limited the size of the pending records.
                    case COPY ->
                        reader.readAt(source, progress.pending(), Integer.MAX_VALUE)
                                .thenCompose(read -> copy(step, read));
                    case MEASURE ->
                        reader.offsets(source)
                                .thenApply(offsets -> new StepResult.Measured(offsets.lastStableOffset()));
                };
        return result.exceptionally(thrown -> {
            Throwable cause = ApiException.unwrap(thrown);
            String problem = cause instanceof ApiException known ? errorText.apply(known.error()) : cause.toString();
            return new StepResult.Failed(ClientText.escape(problem, PROBLEM_LENGTH_MAX));
        });
    }

    /** Selects as many records as fit into one write. */
    static StepResult select(RouteEffect.Step step, ReadResult read, TargetRules rules) {
        FilterScan scan = RecordFilter.compile(step.route().filter()).scan();
        List<Long> selected = new ArrayList<>();
        long next = read.nextOffset();
        long bytes = 0;
        int rejected = 0;
        String rejection = "";
        for (StoredRecord record : read.records()) {
            int size = InternalProducer.sizeOf(record);
            if (scan.isExhausted() || (bytes > 0 && bytes + size > WriteId.BATCH_BYTES_MAX)) {
                next = record.offset();
                break;
            } else if (scan.test(record) != RecordFilter.Result.MATCH) {
                continue;
            }
            Optional<String> problem = rules.check(record);
            if (problem.isPresent()) {
                rejected++;
                rejection = "skipped offset " + record.offset() + " of partition "
                        + step.progress().partition() + ": " + problem.get();
            } else {
                selected.add(record.offset());
                bytes += size;
            }
        }
        long firstRead = read.records().isEmpty() ? next : read.records().get(0).offset();
        long expired = Math.max(
                0, Math.min(firstRead, read.logStartOffset()) - step.progress().nextOffset());
        RouteCounts counts = new RouteCounts(0, scan.failures(), rejected, expired, rejection);
        return new StepResult.Scanned(selected, next, read.endOffset(), rules.partitionCount(), counts);
    }

    /** Groups records by target partition. Records without a key stay together, and so keep their order. */
    static SortedMap<Integer, List<StoredRecord>> byTarget(RouteRecord.Progress intent, List<StoredRecord> records) {
        SortedMap<Integer, List<StoredRecord>> batches = new TreeMap<>();
        for (StoredRecord record : records) {
            Bytes key = record.key();
            int partition = key == null
                    ? intent.partition() % intent.targetPartitions()
                    : KeyPartitioner.forKey(key, intent.targetPartitions());
            batches.computeIfAbsent(partition, p -> new ArrayList<>()).add(record);
        }
        return batches;
    }

    private CompletionStage<StepResult> copy(RouteEffect.Step step, ReadResult read) {
        List<Long> pending = step.progress().pending();
        if (read.topicDeleted() || read.nextOffset() <= pending.get(pending.size() - 1)) {
            return CompletableFuture.completedFuture(new StepResult.Failed("the selected records are not readable"));
        }
        CompletionStage<RouteCounts> total = CompletableFuture.completedFuture(
                new RouteCounts(0, 0, 0, pending.size() - read.records().size(), ""));
        for (var batch : byTarget(step.progress(), read.records()).entrySet()) {
            PartitionKey target = new PartitionKey(step.route().targetId(), batch.getKey());
            int count = batch.getValue().size();
            total = total.thenCombine(producer.write(step.writeId(), target, batch.getValue()), (sum, write) -> {
                if (write.status() == WriteResult.Status.TOPIC_DELETED) {
                    throw new ApiError.UnknownTopic(step.route().target()).asException();
                }
                int rejected = write.rejected().size();
                return sum.plus(new RouteCounts(count - rejected, 0, rejected, 0, write.reason()));
            });
        }
        return total.thenApply(StepResult.Copied::new);
    }
}
