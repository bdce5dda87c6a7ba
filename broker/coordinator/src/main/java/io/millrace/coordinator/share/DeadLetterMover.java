package io.millrace.coordinator.share;

import io.millrace.common.net.ClientText;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.schema.SchemaResolver;
import io.millrace.coordinator.schema.SchemaRules;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.SelectedLetter;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.transfer.BackgroundAccess;
import io.millrace.coordinator.transfer.InternalProducer;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.coordinator.transfer.TopicResolver;
import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.coordinator.transfer.model.WriteResult;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.RunAs;
import io.millrace.node.security.quota.RateQuota;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.security.Operation;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The performer of {@link ShareEffect.SelectLetters} and {@link ShareEffect.MoveLetters}. Thread-safe.
 *
 * <p>The user's rights are checked at each selection, and not at the write. An attempt at a write may have succeeded
 * unnoticed, so its letters could not return to the dead-letter queue after a denial.
 */
final class DeadLetterMover {
    private static final int READ_BYTES = 1 << 20;

    /** Prevents a busy loop while the leader of a partition has not caught up with the end of a task. */
    private static final long READ_WAIT_MILLIS = 1_000;

    private final TopicResolver topics;
    private final PartitionReader reader;
    private final SchemaResolver schemas;
    private final InternalProducer producer;
    private final BackgroundAccess access;

    DeadLetterMover(
            TopicResolver topics,
            PartitionReader reader,
            SchemaResolver schemas,
            InternalProducer producer,
            BackgroundAccess access) {
        this.topics = topics;
        this.reader = reader;
        this.schemas = schemas;
        this.producer = producer;
        this.access = access;
    }

    CompletionStage<ShareResult> select(ShareEffect.SelectLetters effect) {
        String name = effect.task().getDeadLetterTopic();
        TopicMetadata queue = topics.find(effect.partition().topicId()).orElse(null);
        Optional<String> denial = access.denial(effect.runAs(), Operation.READ, name)
                .or(() -> access.denialOnGroup(effect.runAs(), Operation.READ, effect.group()));
        if (queue == null || denial.isPresent()) {
            return CompletableFuture.completedFuture(new ShareResult.SelectionRefused(
                    effect.group(), effect.id(), denial.orElse("topic " + name + " was deleted")));
        }
        return awaitQuota(access.quotas().fetch(), "fetch", effect.runAs())
                .thenCompose(_ -> reader.as(access.payer(effect.runAs()))
                        .read(
                                effect.partition(),
                                effect.offset(),
                                effect.recordsMax(),
                                READ_BYTES,
                                READ_WAIT_MILLIS,
                                read -> onRead(effect, queue, read)))
                .thenCompose(selected -> selected);
    }

    private CompletionStage<ShareResult> onRead(
            ShareEffect.SelectLetters effect, TopicMetadata queue, ReadResult read) {
        access.quotas().fetch().charge(effect.runAs().principal(), read.sizeBytesBelow(read.nextOffset()));
        return schemas.run(
                access.payer(effect.runAs()),
                () -> READ_BYTES + read.heapBytes(),
                lookup -> select(effect, queue, read, new SchemaRules(lookup)));
    }

    private ShareResult select(
            ShareEffect.SelectLetters effect, TopicMetadata queue, ReadResult read, SchemaRules validation) {
        var selector = new DeadLetterSelector(
                access.metadata().get(),
                effect.task(),
                topic -> access.denial(effect.runAs(), Operation.WRITE, topic),
                producer::rules,
                validation);
        List<SelectedLetter> letters = new ArrayList<>();
        long nextOffset = read.nextOffset();
        for (StoredRecord record : read.records()) {
            Optional<SelectedLetter> letter =
                    selector.select(queue, effect.partition().partition(), record);
            if (validation.isExhausted() && !letters.isEmpty()) {
                nextOffset = record.offset(); // The next step validates this letter with new limits.
                break;
            }
            letter.ifPresent(letters::add);
        }
        return new ShareResult.LettersSelected(effect.group(), effect.id(), letters, nextOffset, read.logStartOffset());
    }

    CompletionStage<ShareResult> move(ShareEffect.MoveLetters effect) {
        TopicMetadata destination = topics.find(effect.target().topicId()).orElse(null);
        if (destination == null) {
            return CompletableFuture.completedFuture(new ShareResult.DestinationDeleted(effect.group(), effect.id()));
        }
        access.quotas().storage().require(destination);
        var letters = new MessageReader(reader.as(access.payer(effect.runAs())), /* readCommitted= */ false);
        return awaitQuota(access.quotas().produce(), "produce", effect.runAs())
                .thenCompose(_ -> letters.read(effect.letters(), 2 * WriteId.BATCH_BYTES_MAX, OptionalLong.empty()))
                .thenCompose(records -> append(effect, destination, records));
    }

    private CompletionStage<ShareResult> append(
            ShareEffect.MoveLetters effect, TopicMetadata destination, List<MessageReader.Outcome> records) {
        List<StoredRecord> messages = new ArrayList<>();
        Set<MessageLocation> lost = new HashSet<>();
        for (int i = 0; i < records.size(); i++) {
            if (records.get(i) instanceof MessageReader.Found found) {
                messages.add(DeadLetterHeaders.asNewMessage(found.record(), destination));
            } else if (records.get(i) == MessageReader.Missing.DELETED) {
                lost.add(effect.letters().get(i));
            } else {
                throw new IllegalStateException(
                        "cannot read the dead-letter queue " + ClientText.escape(effect.group()));
            }
        }
        Owner payer = access.payer(effect.runAs());
        WriteId id = producer.ofCoordinator(TopicName.SHARES, effect.group(), effect.write());
        return producer.write(payer, id, effect.target(), messages).thenApply(result -> {
            if (result.status() == WriteResult.Status.TOPIC_DELETED) {
                return new ShareResult.DestinationDeleted(effect.group(), effect.id());
            } else if (result.status() == WriteResult.Status.REJECTED) {
                throw new IllegalStateException("cannot write to " + destination.name() + ": " + result.reason());
            }
            long bytes = messages.stream().mapToLong(InternalProducer::sizeOf).sum();
            access.quotas().produce().charge(effect.runAs().principal(), bytes);
            return new ShareResult.LettersMoved(effect.group(), effect.id(), lost);
        });
    }

    /** The bytes are charged afterwards, so that a failed attempt costs nothing. */
    private static CompletionStage<Void> awaitQuota(RateQuota quota, String kind, RunAs user) {
        return quota.acquire(user.principal(), 0, DeadLetterWriter.QUOTA_WAIT_MILLIS)
                .thenAccept(admitted -> {
                    if (!admitted) {
                        throw new IllegalStateException("timed out waiting for the " + kind + " quota of "
                                + user.principal() + "; raise it with `millrace quota set`");
                    }
                });
    }
}
