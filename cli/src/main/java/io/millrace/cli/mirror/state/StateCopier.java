package io.millrace.cli.mirror.state;

import io.millrace.cli.backup.StateFilter;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.StandbyAdmin;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.StateItem.Kind;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * One session of copying a primary's state into its standby. Each import compares with the standby's actual state, so
 * it also replaces what an earlier copier or a former primary has left.
 *
 * <p>The imports return what the standby has refused, and throw on outages. Only {@link #copySchemasOf} may run
 * concurrently with the other methods.
 */
public final class StateCopier {
    /** A durable, thread-safe map in the standby. An absent key has the empty value. */
    public interface Ledger {
        String get(String key);

        void put(List<String> keys, String value);
    }

    /** The state of the primary at one export. */
    public static final class Snapshot {
        private final Map<String, UUID> topics = new HashMap<>();
        private final Map<Kind, Map<String, StateItem>> items = new EnumMap<>(Kind.class);

        /** Determined before any later snapshot is imported, so it has none of the messages that those add. */
        private List<StateItem> finishedMessages = List.of();

        private Snapshot() {}

        private Map<String, StateItem> of(Kind kind) {
            return items.getOrDefault(kind, Map.of());
        }
    }

    /** The value of every entry that this class adds to the ledger. */
    public static final String COPIED = "copied";

    private static final String GROUP_KEY = "group ";

    private final StandbyAdmin primary;
    private final MillraceClient standby;
    private final Ledger ledger;
    private final ClusterState source;
    private final ClusterState target;
    private final RegistryCopier schemas;
    private final ScheduledCopier scheduled;
    private Snapshot latest = new Snapshot();

    /** @param target a client with the copier's role version */
    public StateCopier(MillraceClient source, MillraceClient target, Ledger ledger) {
        this.primary = source.standby();
        this.standby = target;
        this.ledger = ledger;
        this.source = new ClusterState(source.backups());
        this.target = new ClusterState(target.backups());
        this.schemas = new RegistryCopier(this.source, this.target);
        this.scheduled = new ScheduledCopier(this.source, this.target);
    }

    /** Reads the primary. After its demotion, the result has every scheduled message that it will ever acknowledge. */
    public Snapshot export() {
        Snapshot snapshot = new Snapshot();
        primary.describe().topics().forEach(topic -> snapshot.topics.put(topic.name(), topic.uuid()));
        snapshot.items.putAll(source.refresh(Positions.KINDS));
        // Scheduled messages follow the positions, because they can be the output of a consumer.
        snapshot.items.putAll(source.refresh(List.of(Kind.SCHEDULED, Kind.SECURITY)));
        latest = snapshot;
        return snapshot;
    }

    /**
     * Imports what must not wait for the records, directly after an export. That includes the positions that the
     * standby lacks, because a group without one would start at the latest offset.
     */
    public List<String> importEarly(Snapshot snapshot, Map<TopicPartition, Long> copiedEnds) {
        List<String> problems = new ArrayList<>();
        new SecurityCopier(standby, ledger, problems)
                .copy(
                        Objects.requireNonNull(snapshot.of(Kind.SECURITY).get("")),
                        Objects.requireNonNull(target.refresh(Kind.SECURITY).get("")));
        problems.addAll(schemas.copy());
        snapshot.finishedMessages = addScheduled(snapshot, copiedEnds, problems);
        // importAll reports these refusals. Until it deletes the obsolete routes, a new one can form a cycle with them.
        target.write(positionWrites(snapshot, copiedEnds, target.refresh(Positions.KINDS), true), new ArrayList<>());
        return problems;
    }

    /**
     * Imports the positions and deletions of a snapshot. The copies must have every record that existed after its
     * {@link #importEarly}, which omits the scheduled messages that were delivered since the export.
     */
    public List<String> importAll(Snapshot snapshot, Map<TopicPartition, Long> copiedEnds) {
        List<String> problems = new ArrayList<>();
        target.write(snapshot.finishedMessages, problems);
        addScheduled(latest, copiedEnds, problems); // Their topics may not have been copied at the early import.
        var current = target.refresh(Positions.KINDS);
        List<StateItem> deletions = new ArrayList<>();
        current.forEach((kind, items) -> items.keySet().stream()
                .filter(name -> Stream.of(snapshot, latest)
                        .noneMatch(it -> Positions.isLive(Positions.find(it.items, kind, name))))
                .filter(name ->
                        kind != Kind.GROUP || !ledger.get(GROUP_KEY + name).isEmpty())
                .forEach(name ->
                        deletions.add(ClusterState.item(kind).setName(name).build())));
        // A group that the primary has deleted, and that has members here, now belongs to the standby.
        target.write(deletions, problems);
        mark(
                ledger,
                deletions.stream().filter(it -> it.getKind() == Kind.GROUP).map(it -> GROUP_KEY + it.getName()),
                false);
        target.write(positionWrites(snapshot, copiedEnds, current, false), problems);
        return problems;
    }

    /** Copies the schemas that records name, so that no record reaches the standby before its schema. */
    public void copySchemasOf(List<StoredRecord> records) {
        schemas.copySchemasOf(records);
    }

    private List<StateItem> addScheduled(Snapshot snapshot, Map<TopicPartition, Long> ends, List<String> problems) {
        return scheduled.addMissing(
                snapshot.of(Kind.SCHEDULED), topic -> ends.containsKey(new TopicPartition(topic, 0)), problems);
    }

    private List<StateItem> positionWrites(
            Snapshot snapshot,
            Map<TopicPartition, Long> copiedEnds,
            Map<Kind, Map<String, StateItem>> standbyItems,
            boolean onlyMissing) {
        // The positions in a deleted topic must not apply to its successor with the same name.
        Map<TopicPartition, Long> ends = new HashMap<>(copiedEnds);
        ends.keySet().removeIf(it -> !Objects.equals(snapshot.topics.get(it.topic()), latest.topics.get(it.topic())));
        StateFilter filter = new StateFilter(ends, true, false, warning -> {});
        mark(ledger, snapshot.of(Kind.GROUP).keySet().stream().map(GROUP_KEY::concat), true);
        List<StateItem> writes = new ArrayList<>();
        for (Kind kind : Positions.KINDS) {
            for (String name : snapshot.of(kind).keySet()) {
                StateEntry saved = Positions.find(snapshot.items, kind, name);
                StateEntry fitted = Optional.of(saved)
                        .filter(Positions::isLive)
                        .flatMap(filter::apply)
                        .orElse(Positions.ABSENT);
                StateEntry current = Positions.find(standbyItems, kind, name);
                Set<String> inPrimary = Positions.parts(saved);
                inPrimary.addAll(Positions.parts(Positions.find(latest.items, kind, name)));
                StateEntry wanted = onlyMissing && Positions.isLive(current)
                        ? Positions.complete(current, fitted, any -> true)
                        : Positions.complete(fitted, current, inPrimary::contains);
                writes.addAll(Positions.writes(kind, name, current, wanted));
            }
        }
        return writes;
    }

    /** Records whether things came from the primary. It writes only the keys that change. */
    static void mark(Ledger ledger, Stream<String> keys, boolean copied) {
        List<String> changed =
                keys.filter(key -> ledger.get(key).isEmpty() == copied).toList();
        if (!changed.isEmpty()) {
            ledger.put(changed, copied ? COPIED : "");
        }
    }
}
