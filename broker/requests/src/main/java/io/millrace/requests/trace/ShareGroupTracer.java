package io.millrace.requests.trace;

import io.millrace.common.net.ClientText;
import io.millrace.coordinator.filter.FilterScan;
import io.millrace.coordinator.filter.RecordFilter;
import io.millrace.coordinator.format.ShareReply.GroupTrace;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.schema.SchemaLookup;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.share.scan.PurgedOffsets;
import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.ShareMessage;
import io.millrace.protocol.v1.ShareMessage.State;
import io.millrace.requests.share.ShareBackend;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The part of one trace that concerns share groups. A coordinator knows only unfinished messages. The outcome of a
 * finished one is inferred from its transaction, the dead-letter topics, the group's purges and its current filter. If
 * those leave a doubt, the state is {@code UNKNOWN}.
 */
final class ShareGroupTracer {
    private final TraceContext context;
    private final ShareBackend backend;
    private final PartitionTarget target;
    private final StoredRecord record;
    private final boolean aborted;
    private final DeadLetterSearch letters;

    ShareGroupTracer(TraceContext context, PartitionTarget target, StoredRecord record, boolean aborted) {
        this.context = context;
        this.backend = context.backend();
        this.target = target;
        this.record = record;
        this.aborted = aborted;
        this.letters = new DeadLetterSearch(context);
    }

    CompletionStage<List<ShareMessage>> trace() {
        Owner owner = backend.access().owner(context.caller());
        return backend.coordinators(context.caller())
                .trace(target.topic(), target.key(), record.offset(), context.stepDeadlineMillis())
                .thenApplyAsync(this::usableGroups, backend.executor())
                .thenCompose(groups -> findLetters(groups)
                        .thenComposeAsync(
                                found -> backend.schemas()
                                        .run(
                                                owner,
                                                backend.access().schemaReader(context.caller(), target.topic()),
                                                () -> 0,
                                                lookup -> groups.stream()
                                                        .map(group -> describe(group, found, lookup)
                                                                .build())
                                                        .toList()),
                                backend.executor()));
    }

    private List<GroupTrace> usableGroups(List<Optional<List<GroupTrace>>> replies) {
        List<GroupTrace> usable = new ArrayList<>();
        for (GroupTrace group : context.visibleGroups("share", replies, GroupTrace::getGroup)) {
            if (group.getDamaged()) {
                context.warnings()
                        .add("The stored state of share group " + ClientText.escape(group.getGroup()) + " is damaged.");
            } else {
                usable.add(group);
            }
        }
        return usable;
    }

    private String deadLetterTopicOf(GroupTrace group) {
        return group.getDeadLetterQueue().isEmpty()
                ? DeadLetterHeaders.topicOf(target.topic())
                : group.getDeadLetterQueue();
    }

    /**
     * Searches each dead-letter topic once, for all groups that may have written the message to it.
     *
     * @return the results by the name of the dead-letter queue, and under the empty name for {@code TOPIC.dlq}
     */
    private CompletionStage<Map<String, DeadLetterSearch.Result>> findLetters(List<GroupTrace> groups) {
        boolean hasOwnTopic = backend.topics()
                .metadata()
                .topic(DeadLetterHeaders.topicOf(target.topic()))
                .isPresent();
        Map<String, Set<String>> groupsByQueue = new TreeMap<>();
        for (GroupTrace group : groups) {
            boolean isSkipped = aborted && group.getReadCommitted();
            if (!isSkipped && group.getScanned() && !group.hasMessage() && group.getDeadLettered() > 0) {
                // The group may have got its dead-letter queue after this message had failed.
                Stream.of(group.getDeadLetterQueue(), hasOwnTopic ? "" : group.getDeadLetterQueue())
                        .forEach(queue -> groupsByQueue
                                .computeIfAbsent(queue, _ -> new TreeSet<>())
                                .add(group.getGroup()));
            }
        }
        CompletionStage<Map<String, DeadLetterSearch.Result>> all = CompletableFuture.completedFuture(new TreeMap<>());
        for (Map.Entry<String, Set<String>> entry : groupsByQueue.entrySet()) {
            all = all.thenCompose(results -> (entry.getKey().isEmpty()
                            ? letters.inOwnTopic(target.topic(), entry.getValue(), this::isCopy)
                            : letters.inQueue(entry.getKey(), target.topic(), entry.getValue(), this::isCopy))
                    .thenApply(result -> {
                        results.put(entry.getKey(), result);
                        return results;
                    }));
        }
        return all;
    }

    /** Compares the content too, because a dead letter may be from a deleted topic with the same name. */
    private boolean isCopy(DeadLetterSearch.FoundLetter letter) {
        StoredRecord copy = letter.record();
        return letter.headers().partition() == target.partition()
                && letter.headers().offset() == record.offset()
                && (!DeadLetterHeaders.hasCopy(copy)
                        || (Objects.equals(copy.key(), record.key()) && Objects.equals(copy.value(), record.value())));
    }

    private ShareMessage.Builder describe(
            GroupTrace group, Map<String, DeadLetterSearch.Result> found, SchemaLookup lookup) {
        String pause = group.getPausedByOperator()
                ? " An operator has paused the group."
                : group.getPaused() ? " The circuit breaker has paused the group." : "";
        if (group.hasMessage()) {
            ShareMessage.Builder message = unfinished(target.topic(), group.getMessage());
            String topic = deadLetterTopicOf(group);
            if (message.getState() == State.DEAD_LETTERING) {
                message.setSummary(
                        group.getIsMoving() ? "Being redriven." : "Failed, and is being written to " + topic + ".");
            }
            return message.setSummary(message.getSummary() + pause)
                    .setFailureReason(
                            letters.mayRead(topic) ? group.getMessage().getFailureReason() : "");
        }
        ShareMessage.Builder message = ShareMessage.newBuilder()
                .setGroup(group.getGroup())
                .setTopic(target.topic())
                .setPartition(target.partition())
                .setOffset(record.offset());
        DeadLetterSearch.Result own = found.getOrDefault("", DeadLetterSearch.Result.NONE);
        DeadLetterSearch.Result named = found.getOrDefault(group.getDeadLetterQueue(), own);
        TracedLetter inOwn = own.letters().get(group.getGroup());
        TracedLetter inQueue =
                group.getDeadLetterQueue().isEmpty() ? null : named.letters().get(group.getGroup());
        if (!group.getScanned()) {
            return message.setState(State.NOT_READ).setSummary("The group has not read this far yet." + pause);
        } else if (aborted && group.getReadCommitted()) {
            return message.setState(State.DONE).setSummary("Skipped, because its transaction aborted.");
        } else if (new PurgedOffsets(group.getPurges()).contains(record.offset())) {
            return message.setState(State.PURGED).setSummary("Purged before a consumer had acknowledged it.");
        } else if (inQueue != null) {
            return message.setState(
                            inQueue.presence() == TracedLetter.Presence.GONE ? State.UNKNOWN : State.DEAD_LETTERED)
                    .setFailureReason(inQueue.reason())
                    .setDeadLetter(inQueue.position())
                    .setSummary(inQueue.summaryInQueue());
        } else if (inOwn != null) {
            return withLetter(message, inOwn, group);
        }
        return withoutLetter(message, group, named.caveat().isEmpty() ? own.caveat() : named.caveat(), lookup);
    }

    /** @param caveat why a dead letter may have been missed, or empty */
    private ShareMessage.Builder withoutLetter(
            ShareMessage.Builder message, GroupTrace group, String caveat, SchemaLookup lookup) {
        FilterScan scan = RecordFilter.compileStored(group.getFilter()).scan(lookup);
        RecordFilter.Result filtered = scan.test(record);
        if (filtered == RecordFilter.Result.FAILED && lookup.hasDenial()) {
            return message.setState(State.UNKNOWN)
                    .setSummary("Finished. The group's filter may have excluded it, but you may not read its schema.");
        } else if (filtered != RecordFilter.Result.MATCH) {
            String effect = (filtered == RecordFilter.Result.FAILED ? "fails on it" : "excludes it")
                    + (filtered.hasError() ? ": " + scan.error().message() : "");
            return message.setState(State.FILTERED).setSummary("The group's current filter " + effect + ".");
        } else if (group.getDeadLettered() > 0 && !caveat.isEmpty()) {
            context.warnings().add("Dead letters may be missing: " + caveat + ".");
            return message.setState(State.UNKNOWN).setSummary("Finished. It may be a dead letter, but " + caveat + ".");
        }
        List<String> others = new ArrayList<>();
        if (group.getDiscards()) {
            others.add("discarded");
        }
        // The group of a dead-letter queue does not remember which letters a redrive or a purge of letters has taken.
        boolean isLetter = group.getGroup().equals(target.topic())
                && DeadLetterHeaders.parseKafkaFormat(record).isPresent();
        if (isLetter) {
            others.add("redriven");
        }
        if (isLetter || new PurgedOffsets(group.getPurges()).mayContain(record.offset())) {
            others.add("purged");
        }
        if (group.getLost() > 0) {
            others.add("expired");
        }
        return message.setState(others.isEmpty() ? State.DONE : State.UNKNOWN)
                .setSummary(Stream.concat(Stream.of("Acknowledged"), others.stream())
                                .collect(Collectors.joining(" or "))
                        + ", unless the group started or was reset after it, or had another filter then.");
    }

    private static ShareMessage.Builder withLetter(
            ShareMessage.Builder message, TracedLetter letter, GroupTrace group) {
        message.setFailureReason(letter.reason()).setDeadLetter(letter.position());
        StoredCursor redrive = group.getRedrive();
        boolean isSameTopic = letter.partition().topicId() == redrive.getDeadLetterTopicId();
        boolean wasRedrivenAlone =
                isSameTopic && redrive.getRedrivenOffsetsList().contains(letter.offset());
        if (!wasRedrivenAlone && (!isSameTopic || letter.offset() >= redrive.getResolvedOffset())) {
            return message.setState(State.DEAD_LETTERED).setSummary(letter.written() + "." + letter.deliveries());
        } else if (!wasRedrivenAlone
                && letter.offset() >= redrive.getPosition()
                && letter.offset() < redrive.getEndOffset()) {
            return message.setState(State.DEAD_LETTERED).setSummary(letter.written() + ". Its redrive is in progress.");
        } else if ((wasRedrivenAlone || letter.offset() < redrive.getEndOffset()) && !redrive.hasPurges()) {
            return message.setState(State.DONE).setSummary(letter.written() + ", and then redriven and acknowledged.");
        }
        // The group knows only that it has purged dead letters or redriven messages, and not which ones.
        return message.setState(State.UNKNOWN)
                .setSummary(letter.written() + ", and then either purged, or redriven and acknowledged.");
    }

    /** Completes a coordinator's message. Omits the failure reason, which needs READ on the dead-letter topic. */
    static ShareMessage.Builder unfinished(String topic, ShareMessage source) {
        ShareMessage.Builder message = source.toBuilder().setTopic(topic).clearFailureReason();
        if (message.hasBlockedBy()) {
            message.getBlockedByBuilder().setTopic(topic);
        }
        return message.setSummary(summaryOf(source));
    }

    /** The group counts the postponements of a message, but does not store which delivery was the latest one. */
    private static String causeOfDelay(ShareMessage message) {
        if (message.getPostponements() == 0) {
            return "Waiting for a retry";
        }
        int failures = message.getDeliveryCount() - message.getPostponements();
        return failures == 0
                ? "Postponed"
                : "Delayed after " + message.getPostponements() + " postponed and " + failures + " failed deliveries";
    }

    private static String summaryOf(ShareMessage message) {
        String consumer =
                ClientText.escape(message.getClientId().isEmpty() ? message.getMemberId() : message.getClientId());
        Instant deadline = Instant.ofEpochMilli(message.getDeadlineMillis()).truncatedTo(ChronoUnit.SECONDS);
        int count = message.getDeliveryCount();
        return switch (message.getState()) {
            case AVAILABLE -> "Waiting for a consumer.";
            case BLOCKED ->
                "Waiting behind offset " + message.getBlockedBy().getOffset() + " of partition "
                        + message.getBlockedBy().getPartition() + ", which has the same key.";
            case LEASED -> "Leased to " + consumer + " until " + deadline + " (delivery " + count + ").";
            case RETRYING -> causeOfDelay(message) + ". Delivery " + (count + 1) + " is due at " + deadline + ".";
            case DEAD_LETTERING -> "Being written to another topic, as a dead letter or in a redrive.";
            default -> throw new IllegalStateException("unexpected state of a tracked message: " + message.getState());
        };
    }
}
