package io.millrace.requests.share;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.DeadLetter;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.share.DeadLetterPage.Bounds;
import io.millrace.requests.share.DeadLetterPage.Read;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The dead letters that one request lists. Segment 0 is {@code TOPIC.dlq}, and the others are the partitions of the
 * dead-letter queue.
 *
 * <p>All groups share {@code TOPIC.dlq}. Each has a <i>redrive cursor</i> in it, which says which of its letters were
 * redriven or purged. {@link DeadLetterQueues} explains when a letter in a dead-letter queue is open.
 */
final class OpenDeadLetters implements DeadLetterPage.Segments {
    /** The limits of one read, including the dead letters of other groups. */
    private static final int READ_RECORDS_MAX = 2_000;

    private static final int READ_BYTES_MAX = 512 << 10;

    /** Each further group in a read needs a request to its coordinator. */
    private static final int READ_GROUPS_MAX = 16;

    private static final StoredCursor NOTHING_RESOLVED = StoredCursor.getDefaultInstance();

    /** @param startOffsets by partition, the offset below which the queue's group has finished all letters */
    record Queue(TopicMetadata topic, Map<Integer, Long> startOffsets) {}

    private final ShareBackend backend;
    private final RequestContext caller;
    private final String group;
    private final DeadLetterPlaces places;
    private final Optional<Queue> queue;
    private final Map<String, StoredCursor> cursors = new ConcurrentHashMap<>();

    /** @param group empty for all groups */
    OpenDeadLetters(
            ShareBackend backend, RequestContext caller, String group, DeadLetterPlaces places, Optional<Queue> queue) {
        this.backend = backend;
        this.caller = caller;
        this.group = group;
        this.places = places;
        this.queue = queue;
        if (!group.isEmpty()) {
            cursors.put(group, cursorOf(places.described()));
        }
    }

    private StoredCursor cursorOf(ShareReply.Described described) {
        return described.getRedrivesOrDefault(
                places.own().map(TopicMetadata::id).orElse(0L), NOTHING_RESOLVED);
    }

    @Override
    public int count() {
        return 1 + queue.map(it -> it.topic().partitionCount()).orElse(0);
    }

    private TopicMetadata topicOf(int segment) {
        return segment == 0 ? places.own().orElseThrow() : queue.orElseThrow().topic();
    }

    private PartitionKey partitionOf(int segment) {
        return new PartitionKey(topicOf(segment).id(), Math.max(0, segment - 1));
    }

    @Override
    public CompletionStage<Bounds> bounds(int segment) {
        if (segment == 0 && places.own().isEmpty()) {
            return CompletableFuture.completedFuture(new Bounds(0, 0));
        }
        long firstOpen = segment == 0
                ? cursors.getOrDefault(group, NOTHING_RESOLVED).getResolvedOffset()
                : queue.orElseThrow().startOffsets().getOrDefault(segment - 1, 0L);
        return backend.reader(caller)
                .offsets(partitionOf(segment))
                .thenApply(log -> new Bounds(Math.max(firstOpen, log.logStartOffset()), log.lastStableOffset()));
    }

    @Override
    public CompletionStage<Read> read(int segment, long from, long until) {
        int recordsMax = (int) Math.min(READ_RECORDS_MAX, until - from);
        return backend.reader(caller)
                .read(partitionOf(segment), from, recordsMax, READ_BYTES_MAX, 0, read -> select(segment, read, until))
                .thenCompose(read -> read.letters().isEmpty()
                        ? CompletableFuture.completedFuture(read)
                        : (segment == 0 ? unresolved(read.letters()) : unfinished(segment, read.letters()))
                                .thenApply(open -> new Read(open, read.nextOffset())));
    }

    /** Returns the letters that match the request, whether or not they are open. */
    private Read select(int segment, ReadResult read, long until) {
        backend.fetchQuota().require(caller.principal(), read.sizeBytesBelow(Long.MAX_VALUE));
        List<DeadLetter> letters = new ArrayList<>();
        Set<String> groups = new HashSet<>();
        for (StoredRecord record : read.records()) {
            Optional<DeadLetterHeaders> headers =
                    segment == 0 ? DeadLetterHeaders.parse(record) : DeadLetterHeaders.parseKafkaFormat(record);
            if (record.offset() < until && headers.filter(this::matches).isPresent()) {
                if (groups.add(headers.orElseThrow().group()) && groups.size() > READ_GROUPS_MAX) {
                    return new Read(letters, record.offset());
                }
                DeadLetter.Builder letter = ShareConversions.toDeadLetter(
                        topicOf(segment), partitionOf(segment).partition(), record);
                letter.getRecordBuilder().clearValue().clearHeaders();
                letters.add(letter.build());
            }
        }
        return new Read(letters, read.topicDeleted() ? until : read.nextOffset());
    }

    private boolean matches(DeadLetterHeaders headers) {
        return headers.isFrom(group.isEmpty() ? headers.group() : group, places.topic());
    }

    /** A group that the caller may not describe is treated like a deleted one. */
    private CompletionStage<List<DeadLetter>> unresolved(List<DeadLetter> letters) {
        CompletableFuture<?>[] lookups = letters.stream()
                .map(DeadLetter::getGroup)
                .distinct()
                .filter(name -> !name.isEmpty()
                        && !cursors.containsKey(name)
                        && backend.access().allows(caller, Operation.DESCRIBE, Resource.group(name)))
                .map(name -> backend.coordinators(caller)
                        .describeOr(ShareReply.Described.getDefaultInstance(), name, backend.deadline(caller))
                        .thenAccept(described -> cursors.put(name, cursorOf(described)))
                        .toCompletableFuture())
                .toArray(CompletableFuture<?>[]::new);
        return CompletableFuture.allOf(lookups)
                .thenApply(_ -> letters.stream().filter(this::isUnresolved).toList());
    }

    private boolean isUnresolved(DeadLetter letter) {
        StoredCursor cursor = cursors.getOrDefault(letter.getGroup(), NOTHING_RESOLVED);
        long offset = letter.getRecord().getOffset();
        return offset >= cursor.getResolvedOffset()
                && !cursor.getRedrivenOffsetsList().contains(offset);
    }

    private CompletionStage<List<DeadLetter>> unfinished(int segment, List<DeadLetter> letters) {
        List<Long> offsets =
                letters.stream().map(it -> it.getRecord().getOffset()).toList();
        return DeadLetterQueues.openLetters(backend, topicOf(segment).name(), partitionOf(segment), offsets, caller)
                .thenApply(open -> {
                    Set<Long> waiting = new HashSet<>(open.getWaitingOffsetsList());
                    Set<Long> leased = new HashSet<>(open.getLeasedOffsetsList());
                    return letters.stream()
                            .map(it -> it.toBuilder()
                                    .setInFlight(leased.contains(it.getRecord().getOffset()))
                                    .build())
                            .filter(it -> it.getInFlight()
                                    || waiting.contains(it.getRecord().getOffset()))
                            .toList();
                });
    }
}
