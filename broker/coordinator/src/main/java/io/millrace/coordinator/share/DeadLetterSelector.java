package io.millrace.coordinator.share;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.format.StoredMove;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.schema.SchemaRules;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.SelectedLetter;
import io.millrace.coordinator.transfer.TargetRules;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.DeadLetterTask;
import io.millrace.protocol.v1.DeadLetterTask.Failure;
import java.util.Optional;
import java.util.function.Function;

/**
 * The choice of the letters that a redrive takes from a dead-letter queue, and of their destinations. It applies the
 * rules of a destination, because the write must not: its attempts could otherwise differ. Not thread-safe.
 *
 * @param task the selection and the destination. Its id is empty for a single letter.
 * @param writeDenial returns why the user may not write to a topic, or empty if it may
 */
public record DeadLetterSelector(
        ClusterMetadata metadata,
        DeadLetterTask task,
        Function<String, Optional<String>> writeDenial,
        Function<TopicMetadata, TargetRules> targetRules,
        SchemaRules schemas) {

    /** Returns empty if the task does not select the record. */
    public Optional<SelectedLetter> select(TopicMetadata queue, int partition, StoredRecord record) {
        Optional<DeadLetterHeaders> origin = DeadLetterHeaders.parseKafkaFormat(record);
        if (!task.getTopic().isEmpty()
                && origin.filter(it -> it.isFrom(task.getGroup(), task.getTopic()))
                        .isEmpty()) {
            return Optional.empty();
        }
        var location = new MessageLocation(new PartitionKey(queue.id(), partition), record.offset());
        StoredShareMessage.Builder message = ShareScanner.describe(location, queue, record);
        return Optional.of(task.getPurge() ? SelectedLetter.of(message) : withDestination(message, record, origin));
    }

    private SelectedLetter withDestination(
            StoredShareMessage.Builder message, StoredRecord record, Optional<DeadLetterHeaders> origin) {
        String letter = "dead letter " + message.getPartition() + ":" + record.offset();
        // A new record reaches every group of its topic, so only a queue gets its letters back unless the user says so.
        String name = !task.getDestination().isEmpty()
                ? task.getDestination()
                : origin.filter(it -> it.group().equals(it.topic()))
                        .map(DeadLetterHeaders::topic)
                        .orElse("");
        if (name.isEmpty()) {
            return SelectedLetter.failed(
                    message, Failure.SOURCE_UNKNOWN, letter + " did not come from a queue; name a destination");
        } else if (origin.isPresent() && !DeadLetterHeaders.hasCopy(record)) {
            return SelectedLetter.failed(
                    message, Failure.OTHER_FAILURE, letter + " has no copy of its message; see dead.letter.copy");
        }
        Optional<String> denial = writeDenial.apply(name);
        TopicMetadata destination = metadata.topic(name).orElse(null);
        if (denial.isEmpty() && destination == null) {
            return SelectedLetter.failed(message, Failure.DESTINATION_MISSING, "topic " + name + " does not exist");
        }
        Optional<String> refusal = denial.or(() -> metadata.topic(name).flatMap(DeadLetterSelector::refusalOf));
        if (destination == null || refusal.isPresent()) {
            return SelectedLetter.failed(message, Failure.OTHER_FAILURE, refusal.orElseThrow());
        }
        Optional<DeadLetterHeaders> returning = origin.filter(it -> it.topic().equals(name));
        StoredRecord moved = DeadLetterHeaders.asNewMessage(record, destination);
        // The topic of a returning letter has accepted its size before, possibly in a compressed batch.
        Optional<String> problem = (returning.isPresent()
                        ? Optional.<String>empty()
                        : targetRules.apply(destination).check(moved))
                .or(() -> checkSchema(moved, destination));
        if (problem.isPresent()) {
            return SelectedLetter.failed(
                    message, Failure.OTHER_FAILURE, "topic " + name + " refuses " + letter + ": " + problem.get());
        }
        // The producer may have chosen the partition, so a letter that returns to its topic keeps it.
        int partition = returning
                .map(DeadLetterHeaders::partition)
                .orElseGet(() -> record.key() == null
                        ? message.getPartition()
                        : KeyPartitioner.forKey(record.key(), destination.partitionCount()));
        message.getDeliveryBuilder()
                .setMove(StoredMove.newBuilder()
                        .setTopicId(destination.id())
                        .setPartition(partition % destination.partitionCount())
                        .setTaskId(task.getId()));
        return SelectedLetter.of(message);
    }

    /** Omits the details, because the users that can list a task may have no right on the schema or the letter. */
    private Optional<String> checkSchema(StoredRecord message, TopicMetadata destination) {
        schemas.configure(destination.name(), TopicSettings.of(destination.effectiveSettings()));
        return schemas.check(message.key(), message.value(), message.headers())
                .map(_ -> "it fails the topic's schema validation; purge it, or choose another destination");
    }

    private static Optional<String> refusalOf(TopicMetadata destination) {
        return TopicName.isInternal(destination.name())
                ? Optional.of("topic " + destination.name() + " is internal")
                : DeadLetterTopics.whyLettersAreDropped(destination, /* renamesHeader= */ true);
    }
}
