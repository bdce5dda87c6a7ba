package io.millrace.requests.fetch;

import io.millrace.common.dispatch.FairExecutor;
import io.millrace.common.dispatch.Tenant;
import io.millrace.coordinator.filter.FilterScan;
import io.millrace.coordinator.filter.RecordFilter;
import io.millrace.coordinator.schema.SchemaLookup;
import io.millrace.coordinator.schema.SchemaResolver;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.WorkBacklog;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.raft.log.LogSlice;
import io.millrace.requests.request.AccessControl;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;

/**
 * The filtering of fetches and subscriptions. It has its own threads, so that expensive filters do not delay the
 * other requests of the same tenant. The threads end when they are idle. Thread-safe.
 */
final class ReadFilters {
    private static final int THREADS = Math.max(2, Runtime.getRuntime().availableProcessors());
    private static final int WAITING_MAX = 4_096;

    private final SchemaResolver schemas;
    private final AccessControl access;
    private final LongAdder failures = new LongAdder();
    private final WorkBacklog waiting = new WorkBacklog("filtered_reads", WAITING_MAX);
    private final Executor threads = new FairExecutor("filter", THREADS);
    private final Executor executor = task -> {
        Tenant tenant = Tenant.current();
        if (!waiting.tryAdd(tenant, 1)) {
            throw new RequestError.Overloaded("too many reads are waiting for their filters", 0).asException();
        }
        threads.execute(() -> {
            waiting.remove(tenant, 1);
            task.run();
        });
    };

    ReadFilters(SchemaResolver schemas, AccessControl access) {
        this.access = access;
        this.schemas = schemas;
    }

    CapacityUsage usage() {
        return waiting.usage();
    }

    long failures() {
        return failures.sum();
    }

    /** Returns the filter of a fetch, or of one partition of a subscription. An empty expression keeps all records. */
    ReadFilter open(String expression, ReadContext context) {
        RecordFilter.checkLength(expression);
        return new ReadFilter(expression, context);
    }

    /** The filter of consecutive reads. It holds only the text, so that the cache bounds the compiled filters. */
    final class ReadFilter {
        private final String expression;
        private final ReadContext context;
        private volatile long skippedBytes;
        private volatile String skipReason = "";

        private ReadFilter(String expression, ReadContext context) {
            this.expression = expression;
            this.context = context;
        }

        /** Starts the read if the expression compiles. Otherwise the stage fails with INVALID_REQUEST. */
        <T> CompletionStage<T> ifValid(Supplier<CompletionStage<T>> read) {
            return expression.isEmpty()
                    ? read.get()
                    : CompletableFuture.supplyAsync(this::compile, executor).thenCompose(filter -> read.get());
        }

        /** Removes the records that do not match. The batches must be on the heap. Can fail with FILTER_FAILED. */
        CompletionStage<PartitionReply.Fetched> apply(
                CompletionStage<PartitionReply.Fetched> read, PartitionTarget target, long offset, ReadMemory memory) {
            if (expression.isEmpty()) {
                return read;
            }
            skippedBytes = 0;
            return read.thenCompose(fetched -> {
                memory.complete(fetched.batches().sizeBytes()); // for the time in the queue
                return CompletableFuture.completedFuture(fetched)
                        .thenComposeAsync(
                                slice -> schemas.run(
                                        context.owner(),
                                        access.schemaReader(context.caller(), target.topic()),
                                        () -> 0,
                                        lookup -> filter(slice, target, offset, lookup)),
                                executor);
            });
        }

        /** Returns the stored bytes that were removed from the latest read, once. They count towards the quota. */
        long takeSkippedBytes() {
            long bytes = skippedBytes;
            skippedBytes = 0;
            return bytes;
        }

        /** Returns the response to the latest read, with the reason why the filter has skipped records, if any. */
        FetchResponse withSkipReason(FetchResponse response) {
            return skipReason.isEmpty()
                    ? response
                    : response.toBuilder().setFilterSkipReason(skipReason).build();
        }

        private RecordFilter compile() {
            if (context.isClosed()) {
                throw new RequestError.Overloaded("the call ended while it waited for its filter", 0).asException();
            }
            return RecordFilter.compile(expression);
        }

        private PartitionReply.Fetched filter(
                PartitionReply.Fetched fetched, PartitionTarget target, long offset, SchemaLookup lookup) {
            FilterScan scan = compile().scan(lookup);
            SliceFilter filter = new SliceFilter(scan, offset);
            LogSlice kept = filter.apply(fetched.batches());
            failures.add(lookup.hasPending() ? 0 : scan.failures());
            skippedBytes = Math.max(0, filter.storedBytes() - kept.sizeBytes());
            skipReason = filter.skipReason();
            filter.failedOffset().ifPresent(failed -> {
                throw new PartitionError.FilterFailed(
                                target.topic(),
                                target.partition(),
                                failed,
                                scan.error().message())
                        .asException();
            });
            return new PartitionReply.Fetched(
                    fetched.requestId(),
                    kept,
                    fetched.logStartOffset(),
                    fetched.highWatermark(),
                    fetched.lastStableOffset());
        }
    }
}
