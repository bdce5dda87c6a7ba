package io.millrace.coordinator.share;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.transfer.BackgroundAccess;
import io.millrace.coordinator.transfer.InternalProducer;
import io.millrace.coordinator.transfer.TopicResolver;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.coordinator.transfer.model.WriteResult;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.security.RunAs;
import io.millrace.node.security.quota.RateQuota;
import io.millrace.node.security.quota.Throttle;
import io.millrace.protocol.FifoTopics;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The performer of {@link ShareEffect.WriteDeadLetters}. It ignores the target's message size limit, because the added
 * headers could put a valid message above it. Thread-safe.
 */
final class DeadLetterWriter {
    /** Longer than clients usually wait, or their requests could keep the queue too long for an effect. */
    static final long QUOTA_WAIT_MILLIS = 300_000;

    private final TopicResolver topics;
    private final DeadLetterTopics targets;
    private final PerOwner<MessageReader> reader;
    private final InternalProducer producer;
    private final RateQuota quota;
    private final BackgroundAccess access;

    DeadLetterWriter(
            TopicResolver topics,
            DeadLetterTopics targets,
            PerOwner<MessageReader> reader,
            InternalProducer producer,
            BackgroundAccess access) {
        this.topics = topics;
        this.targets = targets;
        this.reader = reader;
        this.producer = producer;
        this.quota = access.quotas().produce();
        this.access = access;
    }

    /** Writes within the consumer's produce quota. Only the attempt that succeeds is charged. */
    CompletionStage<ShareResult> write(ShareEffect.WriteDeadLetters effect) {
        Principal consumer = effect.runAs().principal();
        return quota.acquire(consumer, effect.sizeBytes(), QUOTA_WAIT_MILLIS).thenCompose(admitted -> {
            if (!admitted) {
                throw new ScopedFailure(
                        ShareResult.FailureScope.TARGET,
                        "timed out waiting for the produce quota of " + consumer
                                + "; raise it with `millrace quota set`");
            }
            return attemptOrRefund(effect);
        });
    }

    private CompletionStage<ShareResult> attemptOrRefund(ShareEffect.WriteDeadLetters effect) {
        Throttle throttle = quota.of(effect.runAs().principal());
        return CompletableFuture.completedFuture(effect)
                .thenCompose(this::attempt)
                .whenComplete((result, thrown) -> {
                    if (throttle != null && thrown != null) {
                        throttle.refund(effect.sizeBytes());
                    }
                });
    }

    private CompletionStage<ShareResult> attempt(ShareEffect.WriteDeadLetters effect) {
        List<MessageLocation> messages = effect.messages().stream()
                .map(ShareEffect.FailedMessage::location)
                .toList();
        TopicMetadata source = topics.find(effect.topicId()).orElse(null);
        if (source != null && !effect.namedTopic().isEmpty()) {
            requireRights(effect, source.name());
        }
        CompletionStage<Set<MessageLocation>> lost = source == null
                ? CompletableFuture.completedFuture(Set.copyOf(messages))
                : (effect.namedTopic().isEmpty()
                                ? targets.partitionFor(source)
                                : CompletableFuture.completedFuture(targets.named(
                                        effect.namedTopic(),
                                        messages.get(0).partition().partition())))
                        .thenApply(this::requireStorage)
                        .thenCompose(target -> reader.as(access.payer(effect.runAs()))
                                .read(messages, 2 * WriteId.BATCH_BYTES_MAX, OptionalLong.empty())
                                .thenCompose(records -> append(effect, source, target, records)));
        return lost.thenApply(locations -> new ShareResult.DeadLettersWritten(effect.group(), effect.id(), locations));
    }

    /**
     * Checks the rights at every attempt, because the rules and the group's topics can change. The consumer's rights
     * would prove nothing, because another user may have named the topic. A topic's own dead-letter topic needs no
     * right: no user chooses it, and only the readers of the source can read it. See {@link DeadLetterTopics}.
     */
    private void requireRights(ShareEffect.WriteDeadLetters effect, String source) {
        Optional<String> denial = access.denial(effect.author(), Operation.WRITE, effect.namedTopic())
                .or(() -> access.denial(effect.author(), Operation.READ, source))
                .or(() -> effect.isAuthorAssumed() ? denialOfTargetOwner(effect, source) : Optional.empty());
        if (denial.isPresent()) {
            throw new ScopedFailure(
                    ShareResult.FailureScope.TARGET,
                    "cannot write to " + effect.namedTopic() + ": " + denial.get()
                            + "; grant the right, or set dead.letter.topic again as a user that has it");
        }
    }

    /**
     * Checks that the target's owner may read the source. The rights of the group's creator are not enough, because
     * another user may have named its own topic in a group that a super user has created.
     */
    private Optional<String> denialOfTargetOwner(ShareEffect.WriteDeadLetters effect, String source) {
        return access.metadata()
                .get()
                .topic(effect.namedTopic())
                .filter(target -> !target.owner().isEmpty())
                .map(target -> new RunAs(new Owner(target.owner(), false), "", ""))
                .flatMap(owner -> access.denial(owner, Operation.READ, source));
    }

    /** Fails the attempt while the target's owner is over its storage quota. The dead letters then wait. */
    private PartitionKey requireStorage(PartitionKey target) {
        topics.find(target.topicId()).ifPresent(access.quotas().storage()::require);
        return target;
    }

    /** Returns the messages whose records no longer exist. */
    private CompletionStage<Set<MessageLocation>> append(
            ShareEffect.WriteDeadLetters effect,
            TopicMetadata source,
            PartitionKey target,
            List<MessageReader.Outcome> records) {
        String topic = source.name();
        List<StoredRecord> letters = new ArrayList<>();
        Set<MessageLocation> lost = new HashSet<>();
        // As in SQS, a dead letter keeps its timestamp in a standard queue. A queue in which it could expire replaces
        // it.
        boolean keepsAge = topics.find(target.topicId())
                .filter(queue -> TopicSettings.isSqsQueue(queue.settings()) && !FifoTopics.isFifo(queue.name()))
                .isPresent();
        for (int i = 0; i < records.size(); i++) {
            ShareEffect.FailedMessage message = effect.messages().get(i);
            MessageLocation at = message.location();
            if (records.get(i) == MessageReader.Missing.UNREAD) {
                throw new ScopedFailure(
                        ShareResult.FailureScope.SOURCE,
                        "cannot read partition " + at.partition().partition() + " of " + topic);
            }
            var headers = new DeadLetterHeaders(
                    effect.group(),
                    topic,
                    at.partition().partition(),
                    at.offset(),
                    message.reason(),
                    message.retryCount(),
                    message.deliveries());
            if (records.get(i) instanceof MessageReader.Found found) {
                letters.add(
                        effect.namedTopic().isEmpty()
                                ? headers.addTo(found.record())
                                : headers.inKafkaFormat(
                                        source.uuid(),
                                        effect.copiesRecords() ? found.record() : null,
                                        effect.copiesHeaders(),
                                        keepsAge ? found.record().timestampMillis() : RecordBatch.NO_TIMESTAMP));
            } else {
                lost.add(at);
                if (!effect.namedTopic().isEmpty()) {
                    letters.add(headers.inKafkaFormat(source.uuid(), null, false, RecordBatch.NO_TIMESTAMP));
                }
            }
        }
        topics.find(target.topicId())
                .flatMap(DeadLetterTopics::deduplicationHeader)
                .ifPresent(name -> letters.replaceAll(letter -> DeadLetterHeaders.withRenamedHeader(letter, name)));
        // The writes for different topics overtake each other, so they must not share a producer id in a common target.
        WriteId write = effect.namedTopic().isEmpty()
                ? effect.write()
                : new WriteId(
                        effect.write().writer() + "/" + effect.topicId(),
                        effect.write().number());
        Owner payer = access.payer(effect.runAs());
        return producer.write(payer, producer.ofCoordinator(TopicName.SHARES, effect.group(), write), target, letters)
                .thenApply(result -> {
                    if (result.status() != WriteResult.Status.WRITTEN) {
                        throw new ScopedFailure(
                                result.rejected().isEmpty()
                                        ? ShareResult.FailureScope.TARGET
                                        : ShareResult.FailureScope.RECORD,
                                "cannot write to " + effect.target(topic) + ": " + result.status() + " "
                                        + result.reason());
                    }
                    return lost;
                });
    }

    static ShareResult failed(ShareEffect.WriteDeadLetters effect, Throwable cause) {
        return new ShareResult.DeadLettersFailed(
                effect.group(),
                effect.id(),
                cause instanceof ScopedFailure known ? known.scope : ShareResult.FailureScope.TARGET);
    }

    private static final class ScopedFailure extends IllegalStateException {
        private static final long serialVersionUID = 1;
        final ShareResult.FailureScope scope;

        ScopedFailure(ShareResult.FailureScope scope, String message) {
            super(message);
            this.scope = scope;
        }
    }
}
