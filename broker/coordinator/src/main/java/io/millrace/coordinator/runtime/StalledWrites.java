package io.millrace.coordinator.runtime;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.StalledWritesCommand;
import io.millrace.coordinator.format.StalledWritesReply;
import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.Sha256;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The operator's view of one coordinator's failing effects. The runtime handles its commands for every type of
 * coordinator. An instance serves one command or report. Not thread-safe.
 *
 * <p>The id of a record consists of the coordinator's partition, a hash of the write and a hash of the record. It has no
 * text from a client, so it is safe to paste into a shell.
 */
public final class StalledWrites<R, P> {
    /** The groups are the topic and the partition of the coordinator. */
    public static final Pattern ID = Pattern.compile("(\\w+)-(\\d{1,4})-\\p{XDigit}{24}");

    public static final ApiError UNKNOWN_ID = new RequestError.InvalidRequest(
            "id", "names no stalled write; list them with `millrace cluster stalled-writes`");

    private static final Logger LOG = LoggerFactory.getLogger(StalledWrites.class);
    private static final long REPORT_AFTER_MILLIS = 30_000;
    private static final int RECORDS_MAX = 200;

    private final ReplicaId replica;
    private final CoordinatorStateMachine<?, R, P> machine;
    private final Collection<EffectQueue.Failure> failures;
    private final Map<Long, String> topicNames = new HashMap<>();
    private final long nowMillis;

    StalledWrites(
            ReplicaId replica,
            CoordinatorStateMachine<?, R, P> machine,
            EffectQueue effects,
            ClusterMetadata metadata,
            long nowMillis) {
        this.replica = replica;
        this.machine = machine;
        this.failures = effects.failures();
        this.nowMillis = nowMillis;
        // A read-only cluster does not repeat these writes, so they are not stalled.
        failures.removeIf(it -> !metadata.role().acceptsWrites() && it.effect().writesMessages());
        metadata.topics().values().forEach(topic -> topicNames.put(topic.id(), topic.name()));
    }

    /** Forgets the writes that were skipped or deleted, and returns the first record of each long failure. */
    List<StalledRecord> report() {
        failures.removeIf(
                it -> it.effect().recordCount() > 0 && pending(it).findFirst().isEmpty());
        return records(failures.stream().filter(it -> nowMillis - it.sinceMillis() >= REPORT_AFTER_MILLIS), 1);
    }

    /** @param apply receives the change of a skip */
    StalledWritesReply handle(StalledWritesCommand command, Consumer<StateChange<R, P>> apply) {
        StalledWritesReply.Builder reply = StalledWritesReply.newBuilder();
        switch (command.getTypeCase()) {
            case LIST_TOPIC -> list(command.getListTopic()).forEach(record -> reply.addWrites(record.toProto()));
            case SKIP_ID ->
                skip(command.getSkipId(), apply).map(CommonMessages::encode).ifPresent(reply::setError);
            case TYPE_NOT_SET -> reply.setError(CommonMessages.encode(CommonMessages.UNKNOWN_COMMAND));
        }
        return reply.build();
    }

    private List<StalledRecord> list(String topic) {
        List<EffectQueue.Failure> selected = failures.stream()
                .filter(it -> pending(it).findFirst().isPresent())
                .filter(it -> topic.isEmpty()
                        || it.effect().describe(0, this::topicName).topic().equals(topic))
                .toList();
        return records(selected.stream(), 1 + RECORDS_MAX / Math.max(1, selected.size()));
    }

    private Optional<ApiError> skip(String id, Consumer<StateChange<R, P>> apply) {
        for (EffectQueue.Failure failure : failures) {
            OptionalInt index = id.startsWith(idPrefix(failure))
                    ? pending(failure)
                            .filter(i -> describe(failure, i).id().equals(id))
                            .findFirst()
                    : OptionalInt.empty();
            if (index.isPresent() && !failure.effect().writesMessages()) {
                return Optional.of(new RequestError.InvalidRequest(
                        "id", "names a write that cannot be skipped; correct its error: " + failure.error()));
            } else if (index.isPresent()) {
                LOG.warn("An operator is skipping {}", describe(failure, index.getAsInt()));
                apply.accept(machine.skip(failure.effect(), index.getAsInt(), nowMillis));
                return Optional.empty();
            }
        }
        return Optional.of(UNKNOWN_ID);
    }

    private List<StalledRecord> records(Stream<EffectQueue.Failure> writes, int perWriteMax) {
        return writes.flatMap(it -> pending(it).limit(perWriteMax).mapToObj(index -> describe(it, index)))
                .limit(RECORDS_MAX)
                .toList();
    }

    private IntStream pending(EffectQueue.Failure failure) {
        return IntStream.range(0, failure.effect().recordCount())
                .filter(index -> machine.isPending(failure.effect(), index));
    }

    private StalledRecord describe(EffectQueue.Failure failure, int index) {
        Effect.Description description = failure.effect().describe(index, this::topicName);
        return new StalledRecord(
                idPrefix(failure) + hash(description),
                description,
                nowMillis - failure.sinceMillis(),
                failure.error(),
                failure.effect().writesMessages());
    }

    private String topicName(long id) {
        return topicNames.getOrDefault(id, "#" + id);
    }

    private String idPrefix(EffectQueue.Failure failure) {
        return replica.topic() + "-" + replica.partition() + "-"
                + hash(failure.effect().retryKey());
    }

    private static String hash(Object value) {
        return HexFormat.of()
                .formatHex(Sha256.newDigest().digest(value.toString().getBytes(StandardCharsets.UTF_8)), 0, 6);
    }
}
