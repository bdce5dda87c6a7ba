package io.millrace.requests.trace;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.errors.PartitionError;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.MessageIds;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.ConsumerGroupTrace;
import io.millrace.protocol.v1.DescribePartitionRequest;
import io.millrace.protocol.v1.MessageTrace;
import io.millrace.protocol.v1.MessageTrace.Status;
import io.millrace.protocol.v1.MessageTrace.TransactionOutcome;
import io.millrace.protocol.v1.ReplicaStatus;
import io.millrace.protocol.v1.ReplicaTrace;
import io.millrace.requests.inspection.InspectionApi;
import io.millrace.requests.share.ShareBackend;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One trace. It finds the record, and then queries the replicas and the coordinators in parallel. */
final class MessageTracer {
    private static final String MATCH = "message";

    private final TraceContext context;
    private final GroupCoordinatorClient groups;
    private final InspectionApi inspection;
    private final PartitionTarget target;

    MessageTracer(
            TraceContext context, GroupCoordinatorClient groups, InspectionApi inspection, PartitionTarget target) {
        this.context = context;
        this.groups = groups;
        this.inspection = inspection;
        this.target = target;
    }

    CompletionStage<MessageTrace> byOffset(long offset, PartitionReply.Offsets log) {
        if (offset < log.logStartOffset()) {
            String deleted =
                    "The message was deleted. The partition now starts at offset " + log.logStartOffset() + ".";
            TopicMetadata topic = context.backend().topics().topic(target.topic());
            return findInDeadLetterQueue(letter -> letter.headers().partition() == target.partition()
                            && letter.headers().offset() == offset
                            && DeadLetterHeaders.mayBeFrom(letter.record(), topic))
                    .thenApply(letter -> letter.map(it -> withLetter(deleted, it))
                            .orElseGet(() ->
                                    newTrace(Status.DELETED, offset, deleted).build()));
        } else if (offset >= log.highWatermark()) {
            return missing(
                    Status.NOT_WRITTEN,
                    offset,
                    "No message has this offset yet. The next offset is " + log.highWatermark() + ".");
        }
        return search((batch, record) -> true).run(offset, offset + 1).thenCompose(result -> {
            FoundRecord found = result.matches().get(MATCH);
            if (found == null) {
                return missing(Status.COMPACTED, offset, "Compaction has removed the record at this offset.");
            }
            return found.marker()
                    ? missing(Status.TRANSACTION_MARKER, offset, "This offset marks the end of a transaction.")
                    : describe(found, log);
        });
    }

    CompletionStage<MessageTrace> byKey(Bytes key, PartitionReply.Offsets log) {
        LogSearch<FoundRecord> search =
                search((batch, record) -> !batch.isControl() && Objects.equals(key, record.key()));
        return search.run(log.logStartOffset(), log.highWatermark()).thenCompose(result -> {
            FoundRecord found = result.matches().get(MATCH);
            if (found != null) {
                return describe(found, log);
            }
            String none = "No message in partition " + target.partition() + " has this key";
            return result.gaveUp()
                    ? missing(
                            Status.SEARCH_LIMIT_REACHED,
                            -1,
                            none + " from offset " + result.searchedFrom()
                                    + " on. The search reached its limit there, so an older message may have it.")
                    : missing(Status.KEY_NOT_FOUND, -1, none + ". Other partitions were not searched.");
        });
    }

    /**
     * Traces a message whose id is not in the topic. A queue deletes finished records, but its dead letter may exist.
     */
    CompletionStage<MessageTrace> withoutRecord(String id, boolean gaveUp) {
        return findInDeadLetterQueue(letter -> id.equals(letter.messageId())
                        || id.equals(MessageIds.at(
                                target.key().topicId(),
                                letter.headers().partition(),
                                letter.headers().offset())))
                .thenApply(letter -> {
                    if (gaveUp) {
                        String summary = "The search for this id reached its limit, so an older message may have it."
                                + letter.map(it -> " " + it.summaryInQueue()).orElse("");
                        return newTrace(Status.SEARCH_LIMIT_REACHED, -1, summary)
                                .build();
                    }
                    String unknown = "No searched message has this id. It may still be delayed, or it was deleted after"
                            + " it was acknowledged, purged, redriven or expired.";
                    return letter.map(it -> withLetter("The message was deleted from this topic.", it))
                            .orElseGet(() ->
                                    newTrace(Status.ID_NOT_FOUND, -1, unknown).build());
                });
    }

    private MessageTrace withLetter(String deleted, TracedLetter letter) {
        return newTrace(Status.DELETED, letter.headers().offset(), deleted + " " + letter.summaryInQueue())
                .setPartition(letter.headers().partition())
                .setDeadLetter(letter.position())
                .build();
    }

    /** Searches the dead-letter queue of the group with the topic's name, if the caller may know of it. */
    private CompletionStage<Optional<TracedLetter>> findInDeadLetterQueue(
            Predicate<DeadLetterSearch.FoundLetter> isCopy) {
        ShareBackend backend = context.backend();
        String name = target.topic();
        if (!backend.access().allows(context.caller(), Operation.DESCRIBE, Resource.group(name))) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        return backend.coordinators(context.caller())
                .describe(name, context.stepDeadlineMillis())
                .thenApply(group -> group.getSettingsOrDefault(ShareSettings.NAMED_TOPIC, ""))
                .exceptionally(_ -> "")
                .thenComposeAsync(
                        queue -> new DeadLetterSearch(context)
                                .inQueue(queue, name, queue.isEmpty() ? Set.of() : Set.of(name), isCopy),
                        backend.executor())
                .thenApply(result -> Optional.ofNullable(result.letters().get(name)));
    }

    private LogSearch<FoundRecord> search(BiPredicate<RecordBatch, RecordCursor> wanted) {
        return new LogSearch<>(context, target, 1, (batch, record, matches) -> {
            if (wanted.test(batch, record)) {
                matches.put(MATCH, FoundRecord.of(batch, record));
            }
        });
    }

    private CompletionStage<MessageTrace> missing(Status status, long offset, String summary) {
        return CompletableFuture.completedFuture(
                newTrace(status, offset, summary).build());
    }

    private MessageTrace.Builder newTrace(Status status, long offset, String summary) {
        return MessageTrace.newBuilder()
                .setStatus(status)
                .setSummary(summary)
                .setTopic(target.topic())
                .setPartition(target.partition())
                .setOffset(offset);
    }

    private CompletionStage<MessageTrace> describe(FoundRecord found, PartitionReply.Offsets log) {
        long offset = found.record().offset();
        return outcomeOf(found, log).thenCompose(outcome -> {
            MessageTrace.Builder trace = newTrace(Status.FOUND, offset, summaryOf(outcome, offset, log))
                    .setTransaction(outcome);
            found.addTo(trace);
            var shares = new ShareGroupTracer(context, target, found.record(), outcome == TransactionOutcome.ABORTED);
            return replicas(offset)
                    .thenApply(trace::addAllReplicas)
                    .thenCombine(consumerGroups(offset), MessageTrace.Builder::addAllConsumerGroups)
                    .thenCombine(shares.trace(), MessageTrace.Builder::addAllShareGroups)
                    .thenApply(all -> all.addAllWarnings(context.warnings()).build());
        });
    }

    /** Below the last stable offset, a record is aborted if a {@code read_committed} fetch skips it. */
    private CompletionStage<TransactionOutcome> outcomeOf(FoundRecord found, PartitionReply.Offsets log) {
        long offset = found.record().offset();
        if (!found.transactional()) {
            return CompletableFuture.completedFuture(TransactionOutcome.NOT_TRANSACTIONAL);
        } else if (offset >= log.lastStableOffset()) {
            return CompletableFuture.completedFuture(TransactionOutcome.PENDING);
        }
        return context.backend()
                .reader(context.caller())
                .readAt(target.key(), List.of(offset), 1)
                .thenApply(read -> {
                    if (!read.records().isEmpty()) {
                        return TransactionOutcome.COMMITTED;
                    } else if (offset < read.logStartOffset() || offset >= read.endOffset()) {
                        throw new PartitionError.OffsetOutOfRange(
                                        target.topic(),
                                        target.partition(),
                                        offset,
                                        read.logStartOffset(),
                                        read.endOffset())
                                .asException();
                    }
                    return TransactionOutcome.ABORTED;
                });
    }

    private static String summaryOf(TransactionOutcome outcome, long offset, PartitionReply.Offsets log) {
        if (offset >= log.lastStableOffset()) {
            return "The message is stored, but read_committed consumers wait for the open transaction at offset "
                    + log.lastStableOffset() + ".";
        }
        return outcome == TransactionOutcome.ABORTED
                ? "The message is stored, but its transaction aborted, so read_committed consumers skip it."
                : "The message is stored, and consumers can read it.";
    }

    private CompletionStage<List<ReplicaTrace>> replicas(long offset) {
        DescribePartitionRequest request = DescribePartitionRequest.newBuilder()
                .setTopic(target.topic())
                .setPartition(target.partition())
                .build();
        return inspection
                .describePartition(request, context.caller())
                .thenApply(group -> Stream.concat(
                                group.getReplicasMap().keySet().stream(), group.getUnresponsiveBrokersList().stream())
                        .sorted()
                        .map(broker -> ReplicaTrace.newBuilder()
                                .setBrokerId(broker)
                                .setLeader(group.hasLeader() && group.getLeader() == broker)
                                .setState(stateOf(broker, group.getReplicasMap().get(broker), offset))
                                .build())
                        .toList());
    }

    /** Uses the high watermark, because an uncommitted record at the same offset may be from a deposed leader. */
    private ReplicaTrace.State stateOf(int broker, @Nullable ReplicaStatus status, long offset) {
        if (status == null || List.of("RECOVERING", "FAILED").contains(status.getState())) {
            context.warnings().add("The replica on broker " + broker + " is unavailable.");
            return ReplicaTrace.State.UNKNOWN;
        }
        return status.getHighWatermark() > offset ? ReplicaTrace.State.STORED : ReplicaTrace.State.BEHIND;
    }

    private CompletionStage<List<ConsumerGroupTrace>> consumerGroups(long offset) {
        return groups.positions(target.key(), context.stepDeadlineMillis())
                .thenApplyAsync(
                        replies -> context.visibleGroups("consumer", replies, GroupReply.Position::getGroup).stream()
                                .map(position -> toTrace(position, offset))
                                .toList(),
                        context.backend().executor());
    }

    private static ConsumerGroupTrace toTrace(GroupReply.Position position, long offset) {
        long committed = position.hasCommittedOffset() ? position.getCommittedOffset() : -1;
        String detail = committed < 0 ? "no offset in this partition." : "offset " + committed + ".";
        return ConsumerGroupTrace.newBuilder()
                .setGroup(position.getGroup())
                .setPassed(committed > offset)
                .setCommittedOffset(committed)
                .setSummary((committed > offset ? "Passed" : "Not passed") + ". The group has committed " + detail)
                .build();
    }
}
