package io.millrace.coordinator.share;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.filter.RecordClassifier;
import io.millrace.coordinator.filter.RecordFilter;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.schema.SchemaLookup;
import io.millrace.coordinator.schema.SchemaResolver;
import io.millrace.coordinator.share.protocol.Classification;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareEffect.Outcome;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.share.protocol.ShareResult.ExpressionFailure;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.coordinator.transfer.BackgroundAccess;
import io.millrace.coordinator.transfer.InternalProducer;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.coordinator.transfer.TopicResolver;
import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.errors.ApiException;
import io.millrace.errors.PartitionError;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.security.RunAs;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.security.Operation;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.ObjLongConsumer;
import net.jpountz.xxhash.XXHash64;
import net.jpountz.xxhash.XXHashFactory;
import org.jspecify.annotations.Nullable;

/**
 * The executor of {@link ShareEffect.Scan}. It reads records from a partition, applies the group's filter and
 * expressions, and returns what the group needs to track the messages, without their payloads. Thread-safe.
 */
public final class ShareScanner {
    private static final int READ_BYTES = 1 << 20;
    private static final int READS_MAX = 4;
    /** The hashes are stored, so the function must never change. A collision only makes two keys wait for each other. */
    private static final XXHash64 KEY_HASH = XXHashFactory.safeInstance().hash64();

    private final TopicResolver topics;
    private final PerOwner<PartitionReader> reader;
    private final SchemaResolver schemas;
    private final BackgroundAccess access;
    private final ObjLongConsumer<Outcome> counter;

    ShareScanner(
            TopicResolver topics,
            PerOwner<PartitionReader> reader,
            SchemaResolver schemas,
            BackgroundAccess access,
            ObjLongConsumer<Outcome> counter) {
        this.topics = topics;
        this.reader = reader;
        this.schemas = schemas;
        this.access = access;
        this.counter = counter;
    }

    CompletionStage<ShareResult> scan(ShareEffect.Scan scan) {
        long topicId = scan.redrivenTopicId() == 0 ? scan.partition().topicId() : scan.redrivenTopicId();
        TopicMetadata topic = topics.find(topicId).orElse(null);
        if (topic == null) {
            return CompletableFuture.completedFuture(nothingBefore(scan, scan.offset()));
        } else if (scan.offset() < 0) {
            OptionalLong since = scan.offset() == ShareEffect.BY_DURATION
                    ? OptionalLong.of(scan.sinceMillis())
                    : OptionalLong.empty();
            return reader.as(access.payer(scan.runAs()))
                    .offsets(scan.partition(), since)
                    .thenApply(offsets -> nothingBefore(scan, startOffset(scan, offsets)));
        }
        return awaitQuota(scan)
                .thenCompose(admitted -> admitted && mayRead(scan, topic)
                        ? read(scan, topic)
                        : CompletableFuture.completedFuture(new ShareResult.Postponed(scan.group(), scan.id())));
    }

    private static long startOffset(ShareEffect.Scan scan, PartitionReply.Offsets log) {
        long end = scan.readCommitted() ? log.lastStableOffset() : log.highWatermark();
        return scan.offset() == ShareEffect.EARLIEST
                ? log.logStartOffset()
                : log.atTimestamp().map(found -> found.offset()).orElse(end);
    }

    private CompletionStage<ShareResult> read(ShareEffect.Scan scan, TopicMetadata topic) {
        // A scan that can skip records reads once, because it is charged to a quota that has admitted one read.
        return readFrom(scan, topic, scan.offset(), scan.recordsMax(), skipsRecords(scan) ? 1 : READS_MAX)
                .thenApply(scanned -> postponedIfBlocked(scan, scanned))
                .exceptionally(thrown -> {
                    // Kafka's API can set a start offset that the log has not reached yet.
                    if (ApiException.unwrap(thrown) instanceof ApiException known
                            && known.error() instanceof PartitionError.OffsetOutOfRange) {
                        return new ShareResult.Postponed(scan.group(), scan.id());
                    }
                    // The runtime would repeat the same rescan, which would hold up the lanes on the local disk.
                    if (!scan.offsets().isEmpty()
                            && ApiException.unwrap(thrown) instanceof ApiException known
                            && known.error() instanceof PartitionError.RemoteStorageUnavailable outage
                            && outage.localStartOffset() > scan.offset()) {
                        return new ShareResult.StoreUnavailable(scan.group(), scan.id(), outage.localStartOffset());
                    }
                    throw new CompletionException(ApiException.unwrap(thrown));
                });
    }

    /** A scan is blocked if its filter has failed on the first record, and it has not passed that record. */
    private static ShareResult postponedIfBlocked(ShareEffect.Scan scan, ShareResult.Scanned scanned) {
        return scanned.nextOffset() == scan.offset() && !scanned.failures().isEmpty()
                ? new ShareResult.Postponed(
                        scan.group(), scan.id(), Optional.of(scanned.failures().getFirst()))
                : scanned;
    }

    /**
     * Reads from an offset, and continues with further reads while it has found at most half of the wanted records. A
     * rescan continues until it has passed its last offset. Several reads in one scan are cheaper than several scans,
     * because each result of a scan is an event and a write.
     */
    private CompletionStage<ShareResult.Scanned> readFrom(
            ShareEffect.Scan scan, TopicMetadata topic, long offset, int recordsMax, int readsMax) {
        record Step(ShareResult.Scanned scanned, boolean mayContinue) {}
        var rights = new ExpressionRights(access.authorizer(), scan.authors(), topic.name());
        // While the records wait for their schemas, they keep their batches in memory.
        Function<ReadResult, CompletionStage<Step>> evaluate = read -> schemas.run(
                access.payer(scan.runAs()),
                rights.readerOf(ShareSettings.FILTER),
                () -> READ_BYTES + read.heapBytes(),
                lookup -> {
                    ShareResult.Scanned scanned = select(scan, topic, read, lookup, rights);
                    // If select() has stopped early, because the records needed too many schemas, the scan ends here.
                    return new Step(
                            scanned, scanned.nextOffset() == read.nextOffset() && read.nextOffset() < read.endOffset());
                });
        PartitionReader source = reader.as(access.payer(scan.runAs())).withIsolation(scan.readCommitted());
        long waitMillis = offset == scan.offset() ? scan.waitMillis() : 0;
        long[] wanted = scan.offsets().stream()
                .mapToLong(it -> it)
                .filter(it -> it >= offset)
                .toArray();
        var started = wanted.length == 0
                ? source.scan(scan.partition(), offset, recordsMax, READ_BYTES, waitMillis, evaluate)
                : source.scanAt(scan.partition(), wanted, READ_BYTES, evaluate);
        return started.thenCompose(step -> step).thenCompose(step -> {
            ShareResult.Scanned first = step.scanned();
            int count = first.messages().size();
            boolean hasEnough =
                    wanted.length == 0 ? 2 * count > recordsMax : first.nextOffset() > wanted[wanted.length - 1];
            if (readsMax == 1 || count == 0 || hasEnough || !step.mayContinue()) {
                return CompletableFuture.completedFuture(first);
            }
            return readFrom(scan, topic, first.nextOffset(), recordsMax - count, readsMax - 1)
                    .handle((rest, thrown) -> thrown == null ? join(first, rest) : first);
        });
    }

    /**
     * Combines the results of two reads. If retention has advanced between them, the second result is dropped. The
     * group counts lost records only at the start of a scan, so it would not notice a gap between the reads.
     */
    private static ShareResult.Scanned join(ShareResult.Scanned first, ShareResult.Scanned rest) {
        if (rest.logStartOffset() != first.logStartOffset()) {
            return first;
        }
        List<StoredShareMessage> messages = new ArrayList<>(first.messages());
        messages.addAll(rest.messages());
        List<ExpressionFailure> failures = new ArrayList<>(first.failures());
        failures.addAll(rest.failures());
        return new ShareResult.Scanned(
                first.group(),
                first.effectId(),
                messages,
                rest.nextOffset(),
                rest.logStartOffset(),
                failures,
                first.hasMessageGroups() || rest.hasMessageGroups());
    }

    private static boolean skipsRecords(ShareEffect.Scan scan) {
        return !scan.filter().isEmpty() || scan.redrivenTopicId() != 0;
    }

    /**
     * Waits for the consumer's fetch quota if the scan can skip records, and returns false if the wait times out. A
     * scan is charged only for the records that it skips. The others are charged when they are delivered or fail.
     */
    private CompletionStage<Boolean> awaitQuota(ShareEffect.Scan scan) {
        return !skipsRecords(scan)
                ? CompletableFuture.completedFuture(true)
                : access.quotas().fetch().acquire(scan.runAs().principal(), 0, DeadLetterWriter.QUOTA_WAIT_MILLIS);
    }

    /** A group that has had no consumer since a restore, or since security was enabled, still expires its messages. */
    private boolean mayRead(ShareEffect.Scan scan, TopicMetadata topic) {
        return !scan.unattended()
                || scan.runAs().equals(RunAs.NONE)
                || access.denial(scan.runAs(), Operation.READ, topic.name()).isEmpty();
    }

    /** Returns a result without messages, whose next offset is the given one. */
    private static ShareResult nothingBefore(ShareEffect.Scan scan, long offset) {
        return new ShareResult.Scanned(scan.group(), scan.id(), List.of(), offset, 0);
    }

    private ShareResult.Scanned select(
            ShareEffect.Scan scan, TopicMetadata topic, ReadResult read, SchemaLookup lookup, ExpressionRights rights) {
        Classification by = scan.classification();
        var classifier = new RecordClassifier(scan.filter(), by.priority(), by.fairnessKey(), lookup, rights::readerOf);
        List<StoredShareMessage> messages = new ArrayList<>();
        List<ExpressionFailure> failures = new ArrayList<>();
        long next = read.nextOffset();
        long selectedBytes = 0;
        boolean isBlocked = false;
        boolean hasMessageGroups = false;
        for (int i = 0; i < read.records().size(); i++) {
            StoredRecord record = read.records().get(i);
            MessageLocation location = locate(scan, topic, record).orElse(null);
            if (location == null) {
                continue;
            }
            RecordFilter.Result filtered = classifier.test(asDelivered(location, record));
            Optional<String> reasonToWait = filtered == RecordFilter.Result.FAILED
                    ? rights.reasonToWait(scan.group(), lookup)
                    : Optional.empty();
            isBlocked = reasonToWait.isPresent();
            if (isBlocked) {
                failures.add(new ExpressionFailure(
                        record.offset(),
                        ShareSettings.FILTER,
                        reasonToWait.orElseThrow(),
                        /* isMissingField= */ false));
                next = record.offset();
                break;
            }
            classifier.reportErrors(
                    filtered,
                    (setting, error) -> failures.add(
                            new ExpressionFailure(record.offset(), setting, error.message(), error.isMissingField())));
            if (filtered == RecordFilter.Result.DEFERRED) {
                next = record.offset();
                break;
            } else if (filtered == RecordFilter.Result.MATCH || filtered == RecordFilter.Result.FAILED) {
                var message = describe(location, topic, record, classifier).setContinuesBatch(read.continuesBatch(i));
                if (filtered == RecordFilter.Result.FAILED) {
                    message.clearLevel()
                            .clearFairnessKey()
                            .setDelivery(StoredDelivery.newBuilder()
                                    .setStatus(StoredDelivery.Status.FAILED)
                                    .setReason(classifier.filterError().asReason()));
                }
                selectedBytes += message.getSizeBytes() - RecordBatch.HEADER_SIZE - headerOverheadBytes(record);
                messages.add(message.build());
                hasMessageGroups = hasMessageGroups || SqsHeaders.hasMessageGroup(record);
            }
        }
        // A rescan does not count failures, because the cursor has counted them for the same records. While schemas are
        // pending, this method will run again, so it must neither count nor charge anything yet.
        if (scan.offsets().isEmpty() && !lookup.hasPending()) {
            counter.accept(Outcome.FILTER_FAILED, classifier.filterFailures() - (isBlocked ? 1 : 0));
            counter.accept(Outcome.PRIORITY_FAILED, classifier.level.failures());
            counter.accept(Outcome.FAIRNESS_KEY_FAILED, classifier.fairnessKey.failures());
        }
        if (skipsRecords(scan) && !lookup.hasPending()) {
            access.quotas().fetch().charge(scan.runAs().principal(), read.sizeBytesBelow(next) - selectedBytes);
        }
        return new ShareResult.Scanned(
                scan.group(), scan.id(), messages, next, read.logStartOffset(), failures, hasMessageGroups);
    }

    private static Optional<MessageLocation> locate(ShareEffect.Scan scan, TopicMetadata topic, StoredRecord record) {
        if (scan.redrivenTopicId() == 0) {
            return Optional.of(new MessageLocation(scan.partition(), record.offset()));
        }
        return locateDeadLetter(scan.group(), topic, scan.partition().topicId(), record);
    }

    /** Returns the message that a record of a dead-letter topic holds, unless it is from another group or topic. */
    public static Optional<MessageLocation> locateDeadLetter(
            String group, TopicMetadata topic, long deadLetterTopicId, StoredRecord record) {
        return DeadLetterHeaders.parse(record)
                .filter(letter -> letter.group().equals(group) && letter.topic().equals(topic.name()))
                .map(letter -> new MessageLocation(
                        // The topic may have been recreated with fewer partitions.
                        new PartitionKey(topic.id(), letter.partition() % topic.partitionCount()),
                        letter.offset(),
                        deadLetterTopicId,
                        record.offset()));
    }

    private static StoredRecord asDelivered(MessageLocation location, StoredRecord record) {
        return location.redriven() ? DeadLetterHeaders.restore(record, location.offset()) : record;
    }

    /** Returns what a group tracks about one record. It evaluates expressions, within {@link SchemaResolver#run}. */
    public static StoredShareMessage describe(
            MessageLocation location,
            TopicMetadata topic,
            StoredRecord record,
            Classification by,
            ExpressionRights rights,
            SchemaLookup lookup) {
        var classifier = new RecordClassifier("", by.priority(), by.fairnessKey(), lookup, rights::readerOf);
        classifier.test(asDelivered(location, record));
        return describe(location, topic, record, classifier).build();
    }

    private static StoredShareMessage.Builder describe(
            MessageLocation location, TopicMetadata topic, StoredRecord record, RecordClassifier classifier) {
        return describe(location, topic, record)
                .setLevel(classifier.level.value())
                .setFairnessKey(classifier.fairnessKey.value());
    }

    /** Returns what a group tracks about one record, without the results of expressions. */
    static StoredShareMessage.Builder describe(MessageLocation location, TopicMetadata topic, StoredRecord record) {
        int size = InternalProducer.sizeOf(record) + headerOverheadBytes(record);
        return location.toStored()
                .setKeyHash(hash(topic, record.key()))
                .setTimestampMillis(record.timestampMillis())
                .setSizeBytes(size);
    }

    private static int headerOverheadBytes(StoredRecord record) {
        return RecordLimits.headerOverheadBytes(record.headers().size());
    }

    private static long hash(TopicMetadata topic, @Nullable Bytes key) {
        // The hash is odd, because 0 means that there is no key. The seed is not the topic id, because a backup carries
        // the hashes to a cluster with other ids.
        return key == null
                ? 0
                : KEY_HASH.hash(
                                key.unsafeArray(),
                                key.unsafeOffset(),
                                key.size(),
                                topic.name().hashCode())
                        | 1;
    }
}
