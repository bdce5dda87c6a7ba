package io.millrace.coordinator.schema.state;

import com.google.protobuf.UnknownFieldSet;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.SchemaCommand;
import io.millrace.coordinator.format.SchemaReply;
import io.millrace.coordinator.format.StoredSchemaRecord;
import io.millrace.coordinator.format.StoredSchemaRecord.Counter;
import io.millrace.coordinator.format.StoredSchemaRecord.Deletion;
import io.millrace.coordinator.format.StoredSchemaRecord.Schema;
import io.millrace.coordinator.format.StoredSchemaRecord.Settings;
import io.millrace.coordinator.format.StoredSchemaRecord.Version;
import io.millrace.coordinator.format.SubjectRevision;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.SchemaErrorCode;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.AlterSchemaConfigRequest;
import io.millrace.protocol.v1.DeleteSubjectRequest;
import io.millrace.protocol.v1.DeleteSubjectResponse;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.SchemaConfig;
import io.millrace.protocol.v1.SchemaConfig.Mode;
import io.millrace.protocol.v1.SchemaConfigResponse;
import io.millrace.protocol.v1.StateItem;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The schema registry (docs/dev/coordinators.md#the-schema-registry). Pass the log to {@link #replay} first. Only
 * {@link #size} is thread-safe.
 *
 * <p>A deposed coordinator can respond until it writes. Every reply therefore follows a record, if necessary a barrier.
 * The exception is a schema that is found by its id: it never changes, and consumers need it even when a disk is full.
 */
public final class SchemaStateMachine
        implements CoordinatorStateMachine<SchemaCommand, KeyedRecord<StoredSchemaRecord>, SchemaReply> {
    public static final StoredSchemaRecord BARRIER =
            StoredSchemaRecord.newBuilder().setBarrier(true).build();

    /** The ids to skip after a disaster recovery, because records may carry ids from the lost part of the log. */
    static final int IDS_PER_RECOVERY = 1_000_000;

    private static final int SUBJECT_VERSIONS_MAX = 10_000;

    /** The number of entries, including soft-deleted ones. */
    public record Size(int schemas, int subjects) {}

    private final SchemaTable table;
    private final SchemaQueries queries;
    private final List<KeyedRecord<StoredSchemaRecord>> emitted = new ArrayList<>();
    private volatile Size size = new Size(0, 0);

    public SchemaStateMachine() {
        this.table = new SchemaTable();
        this.queries = new SchemaQueries(table);
    }

    public static SchemaReply rejected(ApiError error) {
        return SchemaReply.newBuilder()
                .setRejected(CommonMessages.encode(error))
                .build();
    }

    public void replay(KeyedRecord<StoredSchemaRecord> record) {
        table.apply(record.value());
        size = new Size(table.schemaCount(), table.subjects().size());
    }

    public Size size() {
        return size;
    }

    @Override
    public Decision<KeyedRecord<StoredSchemaRecord>, SchemaReply> handle(SchemaCommand command, long nowMillis) {
        return handle(command, Owner.NONE, nowMillis);
    }

    @Override
    public Decision<KeyedRecord<StoredSchemaRecord>, SchemaReply> handle(
            SchemaCommand command, Owner caller, long nowMillis) {
        SchemaReply reply;
        try {
            reply = dispatch(command, caller).build();
        } catch (ApiException e) {
            reply = rejected(e.error());
        }
        boolean foundById = reply.hasResolved()
                && reply.getResolved().getEntriesList().stream().allMatch(SchemaReply.Entry::hasSchema);
        foundById |= reply.hasProbed() && !reply.getProbed().getSizesList().contains(0);
        // The runtime has confirmed the leadership for the copier, which reads too often for a barrier.
        if (emitted.isEmpty() && !foundById && !command.hasReadCopy()) {
            emit("", BARRIER.toBuilder());
        }
        return new Decision<>(takeChange(), reply, Optional.empty());
    }

    /** A command that is refused throws before it emits a record. */
    private SchemaReply.Builder dispatch(SchemaCommand command, Owner caller) {
        SchemaReply.Builder reply = SchemaReply.newBuilder();
        return switch (command.getTypeCase()) {
            case PREPARE -> reply.setPrepared(queries.prepare(command.getPrepare()));
            case REGISTER ->
                command.getRegister().getRestore()
                        ? reply.setVersion(
                                queries.describe(restore(command.getRegister().getRequest(), caller)))
                        : register(
                                        command.getRegister().getRequest(),
                                        command.getRegister().getRevision(),
                                        caller)
                                .map(version -> reply.setVersion(queries.describe(version)))
                                .orElseGet(() -> reply.setStale(true));
            case LOOK_UP -> reply.setVersion(queries.lookUp(command.getLookUp()));
            case RESOLVE ->
                reply.setResolved(queries.resolve(command.getResolve().getIdsList()));
            case PROBE -> reply.setProbed(queries.probe(command.getProbe().getKeysList()));
            case PROBE_GUIDS ->
                reply.setProbed(queries.probe(command.getProbeGuids().getKeysList()));
            case GET_VERSION -> reply.setVersion(queries.get(command.getGetVersion()));
            case LIST_VERSIONS -> reply.setPage(queries.list(command.getListVersions()));
            case DELETE -> reply.setDeleted(delete(command.getDelete(), caller));
            case GET_CONFIG ->
                reply.setConfig(queries.config(command.getGetConfig().getSubject()));
            case ALTER_CONFIG -> reply.setConfig(alter(command.getAlterConfig(), caller));
            case READ_COPY -> reply.setItem(new SchemaCopies(table).read(command.getReadCopy()));
            case WRITE_COPY -> reply.setItem(replace(command.getWriteCopy()));
            case TYPE_NOT_SET -> throw CommonMessages.UNKNOWN_COMMAND.asException();
        };
    }

    private StateItem replace(StateItem item) {
        if (item.getName().startsWith(SchemaTable.ID_KEY) && item.getEncodedCount() > 0) {
            requireSpace(Owner.NONE, item.getSerializedSize());
        }
        new SchemaCopies(table).replace(item).forEach(record -> emit("", record));
        return StateItem.getDefaultInstance();
    }

    @Override
    public boolean isAllowedIn(ClusterRole.Kind readOnlyRole, SchemaCommand command) {
        return !command.hasRegister() && !command.hasDelete() && !command.hasAlterConfig();
    }

    @Override
    public Stream<String> items() {
        return Stream.of("");
    }

    @Override
    public Stream<String> itemsChangedBy(String key, KeyedRecord<StoredSchemaRecord> record) {
        return record.value().hasBarrier() ? Stream.empty() : items();
    }

    /** Returns the existing or new version, or empty if the revision is stale. */
    private Optional<Version> register(RegisterSchemaRequest request, SubjectRevision read, Owner caller) {
        String subject = request.getSubject();
        Schema schema = queries.identify(request.getSchema());
        Optional<Version> existing = queries.matching(subject, schema, false)
                .filter(it -> request.getId() == 0 || request.getId() == it.getId())
                .filter(it -> request.getVersion() == 0 || request.getVersion() == it.getVersion())
                .findFirst();
        if (existing.isPresent()) {
            return existing;
        }
        requireWritable(subject);
        long next =
                table.versions(subject).isEmpty() ? 1 : table.versions(subject).lastKey() + 1L;
        long number = request.getVersion() == 0 ? next : request.getVersion();
        if (queries.effective(subject).getMode() == Mode.IMPORT) {
            permit(request.getId() != 0, "Subject '" + subject + "' is in IMPORT mode; give an id, or change the mode");
            return read.getReferenceIdsList().equals(schema.getReferenceIdsList())
                    ? Optional.of(add(subject, number, request.getId(), schema, caller))
                    : Optional.empty();
        }
        permit(
                request.getId() == 0 && number == next,
                "Subject '" + subject + "' is not in IMPORT mode; omit the id and version, or change the mode");
        schema.getDefinition().getReferencesList().forEach(reference -> queries.target(reference, false));
        return read.equals(queries.revision(subject, schema, 0))
                ? Optional.of(add(subject, number, table.idFor(schema.getFingerprint()), schema, caller))
                : Optional.empty();
    }

    private Version restore(RegisterSchemaRequest request, Owner caller) {
        Schema schema = queries.identify(request.getSchema());
        Schema known = table.schema(request.getId());
        Version old = table.versions(request.getSubject()).get(request.getVersion());
        permit(
                (known.getId() == 0 || known.getFingerprint().equals(schema.getFingerprint()))
                        && (old == null || old.getId() == request.getId()),
                "The restored records need schema " + request.getId() + " as "
                        + SchemaQueries.name(request.getSubject(), request.getVersion())
                        + ", but this cluster has another schema with that id or version; restore the topic in a"
                        + " cluster that does not");
        if (old != null) {
            return old;
        }
        requireWritable(request.getSubject());
        return add(request.getSubject(), request.getVersion(), request.getId(), schema, caller);
    }

    private Version add(String subject, long number, long id, Schema content, Owner caller) {
        permit(
                Math.max(id, number) <= Integer.MAX_VALUE,
                "The highest id or version is in use; import the schema with a lower one");
        Schema known = table.schema((int) id);
        permit(
                known.getId() == 0 || known.getFingerprint().equals(content.getFingerprint()),
                "The id " + id + " belongs to another schema, and can never be reassigned; use another id");
        Version old = table.versions(subject).get((int) number);
        permit(
                old == null || old.getId() == id,
                "Another id has " + SchemaQueries.name(subject, (int) number) + "; delete that permanently first");
        permit(
                old != null || table.versions(subject).size() < SUBJECT_VERSIONS_MAX,
                "The subject has the maximum of " + SUBJECT_VERSIONS_MAX + " versions; delete some permanently");
        Schema schema =
                content.toBuilder().setId((int) id).setAccount(caller.account()).build();
        requireSpace(caller, SchemaTable.sizeOf(subject) + (known.hasDefinition() ? 0 : SchemaTable.sizeOf(schema)));
        if (!known.hasDefinition()) {
            emit(subject, StoredSchemaRecord.newBuilder().setSchema(schema));
        }
        Version version = Version.newBuilder()
                .setSubject(subject)
                .setVersion((int) number)
                .setId((int) id)
                .setAccount(caller.account())
                .build();
        emit(subject, StoredSchemaRecord.newBuilder().setVersion(version));
        return version;
    }

    private DeleteSubjectResponse delete(DeleteSubjectRequest request, Owner caller) {
        String subject = request.getSubject();
        boolean permanent = request.getPermanent();
        Set<Version> selected = new LinkedHashSet<>(
                request.getVersion() == 0 ? allVersions(subject, permanent) : List.of(oneVersion(request)));
        requireWritable(subject);
        Deletion.Builder deletion = Deletion.newBuilder().setSubject(subject).setPermanent(permanent);
        for (Version version : selected) {
            // A soft-deleted schema can still be read by its id, so it needs the text of its references.
            Optional<Version> referrer = table.referrers(version)
                    .filter(it -> (permanent || !it.getDeleted()) && !selected.contains(it))
                    .findFirst();
            if (referrer.isPresent()) {
                throw SchemaErrorCode.REFERENCED.exception(
                        "Schema " + referrer.get().getId() + " refers to "
                                + SchemaQueries.name(subject, version.getVersion()) + "; delete its versions "
                                + (permanent ? "permanently first" : "first"));
            }
            deletion.addVersions(version.getVersion());
        }
        selected.stream()
                .map(Version::getId)
                .distinct()
                .filter(id -> permanent && selected.containsAll(table.versionsWithId(id)))
                .forEach(deletion::addUnusedIds);
        emit(subject, StoredSchemaRecord.newBuilder().setDeletion(deletion));
        if (request.getVersion() == 0) {
            configure(
                    subject,
                    table.configured(subject).toBuilder().clearCompatibility().clearNormalize(),
                    caller);
        }
        return DeleteSubjectResponse.newBuilder()
                .addAllVersions(deletion.getVersionsList())
                .build();
    }

    private List<Version> allVersions(String subject, boolean permanent) {
        String name = "subject '" + queries.latest(subject, true).getSubject() + "'";
        if (hasLiveVersions(subject) == permanent) {
            throw wrongOrder(
                    permanent ? SchemaErrorCode.SUBJECT_NOT_SOFT_DELETED : SchemaErrorCode.SUBJECT_SOFT_DELETED,
                    name,
                    permanent);
        }
        return table.versions(subject).values().stream()
                .filter(it -> it.getDeleted() == permanent)
                .toList();
    }

    private Version oneVersion(DeleteSubjectRequest request) {
        boolean permanent = request.getPermanent();
        Version version =
                queries.version(request.getSubject(), request.getVersion(), permanent || request.getVersion() > 0);
        if (version.getDeleted() != permanent) {
            throw wrongOrder(
                    permanent ? SchemaErrorCode.VERSION_NOT_SOFT_DELETED : SchemaErrorCode.VERSION_SOFT_DELETED,
                    SchemaQueries.name(version.getSubject(), version.getVersion()),
                    permanent);
        }
        return version;
    }

    private static ApiException wrongOrder(SchemaErrorCode code, String name, boolean permanent) {
        return code.exception("Cannot delete " + name
                + (permanent
                        ? " permanently; soft-delete it first"
                        : ", which is already soft-deleted; delete it permanently"));
    }

    private SchemaConfigResponse alter(AlterSchemaConfigRequest request, Owner caller) {
        String subject = request.getSubject();
        SchemaConfig old = table.configured(subject);
        SchemaConfig.Builder next = old.toBuilder();
        if (request.getResetCompatibility()) {
            next.clearCompatibility().clearNormalize();
        }
        if (request.getResetMode()) {
            next.clearMode();
        }
        next.mergeFrom(request.getConfig()).setUnknownFields(UnknownFieldSet.getDefaultInstance());
        if (!next.build().equals(old)) {
            if (!request.getResetMode() && !request.getConfig().hasMode()) {
                requireWritable(subject);
            }
            if (next.getMode() == Mode.IMPORT && old.getMode() != Mode.IMPORT && !request.getForce()) {
                Set<String> affected = subject.isEmpty() ? table.subjects() : Set.of(subject);
                permit(
                        affected.stream().noneMatch(this::hasLiveVersions),
                        "Cannot change to IMPORT mode while versions exist; delete them, or use force");
            }
            requireSpace(caller, subject.isEmpty() || old.getSerializedSize() > 0 ? 0 : SchemaTable.sizeOf(subject));
            configure(subject, next, caller);
        }
        if (request.getLastId() > table.counter().getLastId()) {
            Counter.Builder counter = table.counter().toBuilder().setLastId(request.getLastId());
            emit(subject, StoredSchemaRecord.newBuilder().setCounter(counter));
        }
        return queries.config(subject);
    }

    private void configure(String subject, SchemaConfig.Builder config, Owner caller) {
        var settings =
                Settings.newBuilder().setSubject(subject).setConfig(config).setAccount(caller.account());
        emit(subject, StoredSchemaRecord.newBuilder().setSettings(settings));
    }

    private boolean hasLiveVersions(String subject) {
        return table.latestFirst(subject, false).findAny().isPresent();
    }

    private void requireWritable(String subject) {
        Mode mode = queries.effective(subject).getMode();
        String name = subject.isEmpty() ? "The registry" : "Subject '" + subject + "'";
        permit(mode == Mode.READWRITE || mode == Mode.IMPORT, name + " is in " + mode + " mode; change the mode first");
    }

    private void requireSpace(Owner caller, long bytes) {
        table.bytes.check(caller, bytes).ifPresent(full -> {
            throw full.asException();
        });
    }

    static void permit(boolean condition, String problem) {
        if (!condition) {
            throw SchemaErrorCode.NOT_PERMITTED.exception(problem);
        }
    }

    private void emit(String subject, StoredSchemaRecord.Builder value) {
        var record = new KeyedRecord<>(SchemaTable.SUBJECT_KEY + subject, value.build());
        replay(record);
        emitted.add(record);
    }

    private StateChange<KeyedRecord<StoredSchemaRecord>, SchemaReply> takeChange() {
        var change = new StateChange<KeyedRecord<StoredSchemaRecord>, SchemaReply>(emitted, List.of());
        emitted.clear();
        return change;
    }

    @Override
    public StateChange<KeyedRecord<StoredSchemaRecord>, SchemaReply> metadataChanged(
            ClusterMetadata metadata, long nowMillis) {
        Counter.Builder counter = table.counter().toBuilder();
        long recoveryCount = metadata.recoveryCount() + metadata.generationOf(TopicName.SCHEMAS, 0);
        long recoveries = recoveryCount - counter.getRecoveries();
        if (recoveries > 0) {
            counter.setLastId(counter.getLastId() + recoveries * IDS_PER_RECOVERY)
                    .setRecoveries(recoveryCount);
        }
        ClusterRole role = metadata.role();
        if (role.acceptsWrites() && role.epoch() > counter.getEpoch()) {
            counter.setLastId(lastIdBefore(role.epoch(), counter.getLastId())).setEpoch(role.epoch());
        }
        if (!counter.build().equals(table.counter())) {
            emit("", StoredSchemaRecord.newBuilder().setCounter(counter));
        }
        return takeChange();
    }

    /**
     * Skips the ids that the previous primary may have issued. Successive epochs use odd and even blocks, so they
     * differ even if nothing was copied between two switches.
     */
    private static long lastIdBefore(long epoch, long lastId) {
        long block = Math.max(epoch, (lastId + IDS_PER_RECOVERY / 2) / IDS_PER_RECOVERY + 1);
        long start = (block + (block + epoch) % 2) * IDS_PER_RECOVERY;
        return start < Integer.MAX_VALUE ? start : (lastId + Integer.MAX_VALUE) / 2;
    }

    @Override
    public List<Capacity> capacities() {
        return List.of(table.bytes);
    }

    @Override
    public OptionalLong nextDeadlineMillis() {
        return OptionalLong.empty();
    }

    @Override
    public StateChange<KeyedRecord<StoredSchemaRecord>, SchemaReply> expire(long nowMillis) {
        return StateChange.none();
    }

    @Override
    public Optional<String> keyAfter(String key) {
        return table.keyAfter(key);
    }

    @Override
    public List<KeyedRecord<StoredSchemaRecord>> snapshot(String key) {
        return table.snapshot(key).map(it -> new KeyedRecord<>(key, it.build())).toList();
    }
}
