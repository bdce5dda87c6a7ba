package io.millrace.requests.trace;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.protocol.MessageIds;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.share.DeadLetterQueues;
import io.millrace.requests.share.ShareBackend;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;

/** The search of one trace for the dead letters of its message, in {@code TOPIC.dlq} and in dead-letter queues. */
final class DeadLetterSearch {
    /** @param isCopy whether a letter is that of the traced message */
    private record Query(String source, Set<String> groups, Predicate<FoundLetter> isCopy) {}

    /** A dead letter during the search. Its record retains the batch. */
    record FoundLetter(DeadLetterHeaders headers, StoredRecord record, PartitionKey partition) {
        String messageId() {
            return MessageIds.of(record, partition.topicId(), partition.partition());
        }
    }

    /**
     * @param letters the latest one of each group
     * @param caveat why a dead letter may have been missed; empty if the search was exhaustive
     */
    record Result(Map<String, TracedLetter> letters, String caveat) {
        static final Result NONE = new Result(Map.of(), "");

        static Result incomplete(String caveat) {
            return new Result(Map.of(), caveat);
        }
    }

    private final TraceContext context;
    private final ShareBackend backend;

    DeadLetterSearch(TraceContext context) {
        this.context = context;
        this.backend = context.backend();
    }

    boolean mayRead(String topic) {
        return backend.access().allows(context.caller(), Operation.READ, Resource.topic(topic));
    }

    /** Searches the {@code TOPIC.dlq} of a topic. The stage never fails. */
    CompletionStage<Result> inOwnTopic(String source, Set<String> groups, Predicate<FoundLetter> isCopy) {
        return search(DeadLetterHeaders.topicOf(source), /* isQueue= */ false, new Query(source, groups, isCopy));
    }

    /** Searches a dead-letter queue, and asks its group whether the letters are still there. The stage never fails. */
    CompletionStage<Result> inQueue(String queue, String source, Set<String> groups, Predicate<FoundLetter> isCopy) {
        return search(queue, /* isQueue= */ true, new Query(source, groups, isCopy))
                .thenCompose(result -> {
                    CompletionStage<Map<String, TracedLetter>> all = CompletableFuture.completedFuture(new HashMap<>());
                    for (TracedLetter letter : result.letters().values()) {
                        all = all.thenCombine(withPresence(letter), (letters, checked) -> {
                            letters.put(checked.headers().group(), checked);
                            return letters;
                        });
                    }
                    return all.thenApply(letters -> new Result(letters, result.caveat()));
                });
    }

    private CompletionStage<Result> search(String name, boolean isQueue, Query query) {
        TopicMetadata topic = backend.topics().metadata().topic(name).orElse(null);
        if (query.groups().isEmpty()) {
            return CompletableFuture.completedFuture(Result.NONE);
        } else if (!mayRead(name)) {
            return CompletableFuture.completedFuture(Result.incomplete("you may not read " + name));
        } else if (topic == null) {
            return CompletableFuture.completedFuture(Result.incomplete(name + " does not exist"));
        }
        return new TopicSearch<TracedLetter>(
                        context, topic, query.groups().size(), partition -> (_, cursor, matches) -> {
                            StoredRecord record = cursor.toRecord();
                            PartitionKey key = new PartitionKey(topic.id(), partition);
                            Optional<DeadLetterHeaders> parsed = isQueue
                                    ? DeadLetterHeaders.parseKafkaFormat(record)
                                    : DeadLetterHeaders.parse(record);
                            parsed.filter(it -> it.topic().equals(query.source())
                                            && query.groups().contains(it.group()))
                                    .filter(it -> query.isCopy().test(new FoundLetter(it, record, key)))
                                    .ifPresent(it ->
                                            matches.put(it.group(), new TracedLetter(name, key, record.offset(), it)));
                        })
                .run(0, isQueue ? topic.partitionCount() : 1)
                .thenApply(result -> new Result(
                        result.matches(),
                        result.firstSearched() == 0
                                ? ""
                                : name + " could only be searched from offset " + result.firstSearched()))
                .exceptionally(_ -> Result.incomplete(name + " is unavailable"));
    }

    private CompletionStage<TracedLetter> withPresence(TracedLetter letter) {
        if (!backend.access().allows(context.caller(), Operation.DESCRIBE, Resource.group(letter.topic()))) {
            return CompletableFuture.completedFuture(letter);
        }
        return CompletableFuture.completedFuture(letter)
                .thenCompose(it -> DeadLetterQueues.openLetters(
                        backend, it.topic(), it.partition(), List.of(it.offset()), context.caller()))
                .thenApply(open -> letter.with(
                        open.getWaitingOffsetsCount() + open.getLeasedOffsetsCount() > 0
                                ? TracedLetter.Presence.OPEN
                                : TracedLetter.Presence.GONE))
                .exceptionally(_ -> letter);
    }
}
