package io.millrace.requests.schema;

import com.google.rpc.Code;
import io.millrace.common.dispatch.FairExecutor;
import io.millrace.common.dispatch.Tenant;
import io.millrace.common.memory.HeapBudget;
import io.millrace.coordinator.format.SchemaCommand;
import io.millrace.coordinator.format.SchemaReply;
import io.millrace.coordinator.schema.SchemaCoordinatorClient;
import io.millrace.coordinator.schema.SchemaSource.SchemaKey;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.errors.SchemaErrorCode;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.WorkBacklog;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AlterSchemaConfigRequest;
import io.millrace.protocol.v1.CheckSchemaRequest;
import io.millrace.protocol.v1.CheckSchemaResponse;
import io.millrace.protocol.v1.DeleteSubjectRequest;
import io.millrace.protocol.v1.DeleteSubjectResponse;
import io.millrace.protocol.v1.GetSchemaConfigRequest;
import io.millrace.protocol.v1.GetSchemaRequest;
import io.millrace.protocol.v1.GetSchemaResponse;
import io.millrace.protocol.v1.GetSubjectVersionRequest;
import io.millrace.protocol.v1.ListSubjectVersionsRequest;
import io.millrace.protocol.v1.ListSubjectVersionsResponse;
import io.millrace.protocol.v1.LookUpSchemaRequest;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.ResolvedSchema;
import io.millrace.protocol.v1.SchemaConfig;
import io.millrace.protocol.v1.SchemaConfigResponse;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.protocol.v1.SchemaReference;
import io.millrace.protocol.v1.SubjectVersion;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import io.millrace.schema.SchemaId;
import io.millrace.schema.Schemas;
import io.millrace.schema.protobuf.ProtobufSchema;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The operations of the schema registry ({@code schemas.proto}). Schemas are parsed on separate threads, which end when
 * they are idle. Thread-safe.
 *
 * <p>A method that parses or returns a schema by id also requires {@code DESCRIBE} on the subjects that the schema
 * references. The registry reports its own refusals, including an invalid subject name or version number, as
 * {@code SCHEMA_ERROR} with a code of Confluent's Schema Registry.
 *
 * <p>Any method can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A request to
 * a coordinator can fail with {@code COORDINATOR_UNAVAILABLE}, {@code OVERLOADED} or {@code REQUEST_TIMED_OUT}, and a
 * change also with {@code OUTCOME_UNKNOWN} or {@code DISK_FULL}. {@code OVERLOADED} also means that too many schemas
 * are being checked. Until the registry's internal topic exists, a request can fail with
 * {@code CONTROLLER_UNAVAILABLE}.
 */
public final class SchemaApi {
    private static final int THREADS = Math.max(2, Runtime.getRuntime().availableProcessors() / 2);
    private static final long BACKLOG_BYTES_MAX = Math.min(32 << 20, HeapBudget.heapBytes() / 16);
    /** Leaves room in the backlog for the later steps of a request with a large schema. */
    private static final long PARSED_CHARGE_MAX = BACKLOG_BYTES_MAX / 4;

    /** The limit on the text that is parsed to find another spelling of a schema. */
    private static final long SEARCHED_BYTES_MAX = 25 << 20;

    private static final int TASK_BYTES = 1 << 10;
    private static final ApiError BUSY =
            new RequestError.Overloaded("too many schemas are being checked", BACKLOG_BYTES_MAX);

    private final AccessControl access;
    private final SchemaCoordinatorClient coordinator;
    private final RequestTimeouts timeouts;
    private final Executor threads = new FairExecutor("schema-check", THREADS);
    private final WorkBacklog backlog = new WorkBacklog("schema_check_bytes", BACKLOG_BYTES_MAX);

    public SchemaApi(AccessControl access, SchemaCoordinatorClient coordinator, RequestTimeouts timeouts) {
        this.access = access;
        this.coordinator = coordinator;
        this.timeouts = timeouts;
    }

    /** Returns the bytes that schema checks in progress hold. */
    public CapacityUsage backlog() {
        return backlog.usage();
    }

    /**
     * Adds a schema to a subject, or returns the version that already has it. Requires {@code WRITE} on the subject,
     * and {@code ALTER} on the cluster if the request chooses the id.
     *
     * <p>Fails with {@code SCHEMA_ERROR} if the schema is invalid or incompatible, or if the subject's mode or its
     * limit on versions does not permit it. Fails with {@code POLICY_VIOLATION} if the registry or the caller's fair
     * share of it is full. A negative id or version causes {@code INVALID_REQUEST}.
     */
    public CompletionStage<SubjectVersion> registerSchema(RegisterSchemaRequest request, RequestContext caller) {
        Resource subject = require(caller, Operation.WRITE, request.getSubject());
        if (request.getId() < 0 || request.getVersion() < 0) {
            throw new RequestError.InvalidRequest(request.getId() < 0 ? "id" : "version", "must not be negative")
                    .asException();
        } else if (request.getId() > 0) {
            access.require(caller, Operation.ALTER, Resource.CLUSTER); // all subjects share the ids
        }
        // The audit line is written at the end, and then has the assigned numbers.
        Map<String, Integer> details = new TreeMap<>(Map.of("id", request.getId(), "version", request.getVersion()));
        return access.audited(
                caller,
                subject,
                "register-schema",
                details,
                () -> new Call(caller).register(request).thenApply(version -> {
                    details.putAll(Map.of("id", version.getId(), "version", version.getVersion()));
                    return version;
                }));
    }

    /**
     * Returns the version of a subject that has this schema. Requires {@code DESCRIBE} on the subject. Fails with
     * {@code SCHEMA_ERROR} if the schema is invalid, or if the subject is unknown or does not have it.
     */
    public CompletionStage<SubjectVersion> lookUpSchema(LookUpSchemaRequest request, RequestContext caller) {
        requireRead(caller, request.getSubject());
        Call call = new Call(caller);
        return call.parse(
                        request.getSubject(),
                        request.getSchema(),
                        0,
                        config -> request.getNormalize() || config.getNormalize(),
                        check -> call.lookUp(request.toBuilder(), check))
                .thenApply(SchemaReply::getVersion);
    }

    /**
     * Returns the reasons why a schema is incompatible with a subject, without registering it. Requires
     * {@code DESCRIBE} on the subject. Fails with {@code SCHEMA_ERROR} if the schema is invalid or the version to
     * compare with is unknown.
     */
    public CompletionStage<CheckSchemaResponse> checkSchema(CheckSchemaRequest request, RequestContext caller) {
        requireRead(caller, request.getSubject());
        SchemaRequests.checkVersion(request.getVersion());
        Call call = new Call(caller);
        return call.parse(
                        request.getSubject(), request.getSchema(), request.getVersion(), config -> false, call::compare)
                .thenApply(problems -> CheckSchemaResponse.newBuilder()
                        .addAllProblems(problems)
                        .build());
    }

    /**
     * Returns the schema with an id or a GUID, and the schemas that it references. Requires {@code DESCRIBE} on at
     * least one subject that has the schema. Fails with {@code SCHEMA_ERROR} if the schema is unknown.
     */
    public CompletionStage<GetSchemaResponse> getSchema(GetSchemaRequest request, RequestContext caller) {
        return new Call(caller).read(request.getId(), request.getGuid());
    }

    /** Like {@link #getSchema}, but returns a Protobuf schema as a descriptor in base64, and any other as its text. */
    public CompletionStage<String> serializedText(int id, RequestContext caller) {
        Call call = new Call(caller);
        return call.read(id)
                .thenApply(GetSchemaResponse::getSchema)
                .thenCompose(schema -> schema.getDefinition().getType() == SchemaDefinition.Type.PROTOBUF
                        ? call.compute(
                                schema.getSerializedSize(),
                                () -> ((ProtobufSchema) Schemas.parse(schema)).toBase64Descriptor())
                        : CompletableFuture.completedFuture(
                                schema.getDefinition().getText()));
    }

    /**
     * Converts payloads to JSON. This reveals the schema's fields, so it has the permissions and errors of
     * {@link #getSchema}. More than 50 payloads cause {@code INVALID_REQUEST}. A payload that cannot be decoded is
     * reported in its result.
     */
    public CompletionStage<PayloadDecoder.Response> decodePayloads(
            PayloadDecoder.Request request, RequestContext caller) {
        Call call = new Call(caller);
        PayloadDecoder decoder = new PayloadDecoder(request.payloadsBase64());
        return call.hold(
                decoder.sizeBytes(),
                () -> call.read(request.schemaId(), Objects.toString(request.schemaGuid(), ""))
                        .thenCompose(found -> call.compute(
                                found.getSerializedSize(),
                                () -> decoder.decode(found.getId(), Schemas.parse(found.getSchema())))));
    }

    /**
     * Returns one version of a subject, where -1 selects the latest. Requires {@code DESCRIBE} on the subject. Fails
     * with {@code SCHEMA_ERROR} if the subject or the version is unknown.
     */
    public CompletionStage<SubjectVersion> getSubjectVersion(GetSubjectVersionRequest request, RequestContext caller) {
        requireRead(caller, request.getSubject());
        SchemaRequests.checkVersion(request.getVersion());
        return new Call(caller).send(command().setGetVersion(request)).thenApply(SchemaReply::getVersion);
    }

    /**
     * Returns one page of the versions whose subjects the caller may describe. A request that names a subject requires
     * {@code DESCRIBE} on it. An unknown subject or id gives an empty list. A malformed page token causes
     * {@code INVALID_REQUEST}.
     */
    public CompletionStage<ListSubjectVersionsResponse> listSubjectVersions(
            ListSubjectVersionsRequest request, RequestContext caller) {
        if (!request.getSubject().isEmpty()) {
            requireRead(caller, request.getSubject());
        }
        return new Call(caller).list(request);
    }

    /**
     * Deletes one version or all versions of a subject. Requires {@code DELETE} on the subject. Fails with
     * {@code SCHEMA_ERROR} if the subject or version is unknown, if another schema references it, if the mode does not
     * permit it, if a soft deletion is repeated, or if a permanent deletion does not follow a soft one.
     */
    public CompletionStage<DeleteSubjectResponse> deleteSubject(DeleteSubjectRequest request, RequestContext caller) {
        Resource subject = require(caller, Operation.DELETE, request.getSubject());
        Map<String, ?> details = Map.of("version", request.getVersion(), "permanent", request.getPermanent());
        return access.audited(caller, subject, "delete-subject", details, () -> {
            SchemaRequests.checkVersion(request.getVersion());
            access.requireWritable(caller);
            return new Call(caller).send(command().setDelete(request)).thenApply(SchemaReply::getDeleted);
        });
    }

    /**
     * Returns the settings of a subject, or those of the registry if the subject is empty. Requires {@code DESCRIBE} or
     * {@code DESCRIBE_CONFIGS} on the subject, or on the cluster for the registry.
     */
    public CompletionStage<SchemaConfigResponse> getSchemaConfig(
            GetSchemaConfigRequest request, RequestContext caller) {
        Resource scope = SchemaRequests.scope(request.getSubject());
        if (!access.allows(caller, Operation.DESCRIBE, scope)) {
            access.require(caller, Operation.DESCRIBE_CONFIGS, scope);
        }
        SchemaRequests.checkScope(request.getSubject());
        return new Call(caller).send(command().setGetConfig(request)).thenApply(SchemaReply::getConfig);
    }

    /**
     * Changes the settings of a subject, or those of the registry if the subject is empty. Requires
     * {@code ALTER_CONFIGS} on the subject, or on the cluster for the registry. Setting the last id also requires
     * {@code ALTER} on the cluster. Fails with {@code SCHEMA_ERROR} if a value is unknown or the change is not
     * permitted, or with {@code POLICY_VIOLATION} if the registry or the caller's fair share of it is full.
     */
    public CompletionStage<SchemaConfigResponse> alterSchemaConfig(
            AlterSchemaConfigRequest request, RequestContext caller) {
        Resource scope = SchemaRequests.scope(request.getSubject());
        Map<String, Object> details = new TreeMap<>(
                Map.of("resetCompatibility", request.getResetCompatibility(), "resetMode", request.getResetMode()));
        request.getConfig().getAllFields().forEach((field, value) -> details.put(field.getName(), value.toString()));
        if (request.getLastId() > 0) {
            access.require(caller, Operation.ALTER, Resource.CLUSTER);
            details.put("lastId", request.getLastId());
        }
        return access.change(caller, Operation.ALTER_CONFIGS, scope, "alter-schema-config", details, () -> {
            SchemaRequests.checkScope(request.getSubject());
            SchemaRequests.checkConfig(request.getConfig());
            access.requireWritable(caller);
            return new Call(caller).send(command().setAlterConfig(request)).thenApply(SchemaReply::getConfig);
        });
    }

    private boolean mayRead(RequestContext caller, String subject) {
        return access.allows(caller, Operation.DESCRIBE, Resource.subject(subject));
    }

    private void requireRead(RequestContext caller, String subject) {
        require(caller, Operation.DESCRIBE, subject);
    }

    private Resource require(RequestContext caller, Operation operation, String subject) {
        access.require(caller, operation, Resource.subject(subject));
        SchemaRequests.checkSubject(subject);
        return Resource.subject(subject);
    }

    private static <T> CompletionStage<T> ifNotFound(
            CompletionStage<T> first, Function<Throwable, CompletionStage<T>> next) {
        return first.exceptionallyCompose(thrown -> ApiException.unwrap(thrown) instanceof ApiException failure
                        && failure.error().describe().code() == Code.NOT_FOUND
                ? next.apply(thrown)
                : CompletableFuture.failedStage(thrown));
    }

    private static SchemaCommand.Builder command() {
        return SchemaCommand.newBuilder();
    }

    /** The steps of one request, which share its deadline and its tenant. */
    private final class Call {
        private final Tenant tenant = Tenant.current();
        private final RequestContext caller;
        private final Owner owner;
        private final long deadlineMillis;

        Call(RequestContext caller) {
            caller.session().checkValid();
            this.caller = caller;
            this.owner = access.owner(caller);
            this.deadlineMillis = coordinator.nowMillis() + timeouts.timeoutMillis(caller);
        }

        CompletionStage<SchemaReply> send(SchemaCommand.Builder command) {
            return coordinator.send(command.build(), owner, caller.roleVersion(), deadlineMillis);
        }

        <T> CompletionStage<T> hold(long bytes, Supplier<CompletionStage<T>> work) {
            return tenant.call(() -> backlog.track(TASK_BYTES + bytes, BUSY, work));
        }

        <T> CompletionStage<T> compute(long bytes, Supplier<T> task) {
            return hold(
                    bytes,
                    () -> CompletableFuture.supplyAsync(
                            () -> {
                                if (coordinator.nowMillis() >= deadlineMillis) {
                                    throw new RequestError.RequestTimedOut().asException();
                                }
                                return task.get();
                            },
                            threads));
        }

        /** Reads the subject and the references, and parses a schema. It is charged until the next step has ended. */
        <T> CompletionStage<T> parse(
                String subject,
                SchemaDefinition schema,
                int version,
                Predicate<SchemaConfig> normalize,
                Function<CompatibilityCheck, CompletionStage<T>> next) {
            SchemaRequests.checkDefinition(schema);
            schema.getReferencesList().forEach(reference -> requireRead(caller, reference.getSubject()));
            var prepare = CheckSchemaRequest.newBuilder()
                    .setSubject(subject)
                    .setSchema(schema.toBuilder().clearText())
                    .setVersion(version);
            return hold(
                    schema.getSerializedSize(),
                    () -> send(command().setPrepare(prepare)).thenCompose(reply -> {
                        SchemaReply.Prepared prepared = reply.getPrepared();
                        prepared.getEntry().getDependencySubjectsList().forEach(used -> requireRead(caller, used));
                        boolean normalized =
                                normalize.test(prepared.getRevision().getConfig());
                        List<SchemaReference> sorted = CompatibilityCheck.sorted(schema.getReferencesList());
                        if (normalized && !sorted.equals(schema.getReferencesList())) {
                            // The revision and the dependencies follow the order of the references.
                            var reordered = schema.toBuilder().clearReferences().addAllReferences(sorted);
                            return parse(subject, reordered.build(), version, normalize, next);
                        }
                        Supplier<CompatibilityCheck> parser =
                                () -> new CompatibilityCheck(prepared, schema.getText(), normalized);
                        return hold(
                                prepared.getSerializedSize(),
                                () -> compute(0, parser)
                                        .thenCompose(check -> hold(
                                                Math.min(check.heapBytes(), PARSED_CHARGE_MAX),
                                                () -> next.apply(check))));
                    }));
        }

        /** Starts again after a conflict. Each conflict means that another request has succeeded. */
        CompletionStage<SubjectVersion> register(RegisterSchemaRequest request) {
            // An import keeps the text that its id had in the other registry.
            Predicate<SchemaConfig> normalize =
                    config -> request.getNormalize() || (config.getNormalize() && request.getId() == 0);
            return parse(request.getSubject(), request.getSchema(), 0, normalize, check -> findOrAdd(request, check))
                    .thenCompose(reply -> reply.getStale()
                            ? register(request)
                            : CompletableFuture.completedFuture(reply.getVersion()));
        }

        private CompletionStage<SchemaReply> findOrAdd(RegisterSchemaRequest request, CompatibilityCheck check) {
            // A read-only cluster refuses the attempt, but must still find a version that exists.
            return (check.candidateIds().isEmpty() && access.isPrimary())
                            || request.getId() > 0
                            || request.getVersion() > 0
                    ? attempt(request, check)
                    : ifNotFound(
                            lookUp(LookUpSchemaRequest.newBuilder().setSubject(request.getSubject()), check),
                            missing -> attempt(request, check));
        }

        /** Prefers the version with the same text to one with another spelling. */
        CompletionStage<SchemaReply> lookUp(LookUpSchemaRequest.Builder request, CompatibilityCheck check) {
            Function<SchemaDefinition, CompletionStage<SchemaReply>> exactly =
                    schema -> send(command().setLookUp(request.setSchema(schema)));
            return ifNotFound(
                    exactly.apply(check.canonical()),
                    missing -> findSpelling(check, check.candidateIds(), SEARCHED_BYTES_MAX)
                            .thenCompose(found ->
                                    found.map(exactly).orElseGet(() -> CompletableFuture.failedStage(missing))));
        }

        /** Holds only one reply with candidates at a time. */
        private CompletionStage<Optional<SchemaDefinition>> findSpelling(
                CompatibilityCheck check, List<Integer> ids, long bytesLeft) {
            long ownBytes = check.canonical().getSerializedSize(); // It may be parsed again for each candidate.
            if (ids.isEmpty() || bytesLeft < ownBytes) {
                return CompletableFuture.completedFuture(Optional.empty());
            }
            List<Integer> affordable = ids.subList(0, (int) Math.min(ids.size(), bytesLeft / ownBytes));
            return coordinator.resolveSome(affordable, owner, deadlineMillis).thenCompose(entries -> {
                long bytes = entries.stream()
                        .mapToLong(SchemaReply.Entry::getSerializedSize)
                        .sum();
                return compute(
                                bytes,
                                () -> entries.stream()
                                        .map(SchemaReply.Entry::getSchema)
                                        .filter(check::isSpellingOf)
                                        .map(ResolvedSchema::getDefinition)
                                        .findFirst())
                        .thenCompose(found -> found.isPresent()
                                ? CompletableFuture.completedFuture(found)
                                : findSpelling(
                                        check,
                                        ids.subList(entries.size(), ids.size()),
                                        bytesLeft - bytes - ownBytes * entries.size()));
            });
        }

        /** The first command claims no comparison. That suffices for an existing version, a first one or an import. */
        private CompletionStage<SchemaReply> attempt(RegisterSchemaRequest request, CompatibilityCheck check) {
            access.requireWritable(caller);
            var register = SchemaCommand.Register.newBuilder()
                    .setRequest(request.toBuilder().setSchema(check.canonical()))
                    .setRevision(check.revision().toBuilder().clearCompared());
            return send(command().setRegister(register)).thenCompose(reply -> {
                if (!reply.getStale() || request.getId() > 0) {
                    return CompletableFuture.completedFuture(reply);
                }
                return compare(check).thenCompose(problems -> {
                    if (!problems.isEmpty()) {
                        throw SchemaErrorCode.INCOMPATIBLE.exception("The schema is incompatible with an earlier schema"
                                + " of subject '" + request.getSubject() + "' at level "
                                + check.revision().getConfig().getCompatibility() + ": " + String.join("; ", problems));
                    }
                    return send(command().setRegister(register.setRevision(check.revision())));
                });
            });
        }

        /** Holds only one reply with earlier versions at a time. */
        CompletionStage<List<String>> compare(CompatibilityCheck check) {
            List<Integer> ids = check.remainingIds();
            if (ids.isEmpty()) {
                return CompletableFuture.completedFuture(check.problems());
            }
            return coordinator
                    .resolveSome(ids, owner, deadlineMillis)
                    .thenCompose(entries -> {
                        long bytes = entries.stream()
                                .mapToLong(SchemaReply.Entry::getSerializedSize)
                                .sum();
                        return compute(bytes, () -> {
                            entries.forEach(check::compareNext);
                            return check;
                        });
                    })
                    .thenCompose(this::compare);
        }

        CompletionStage<GetSchemaResponse> read(int id, String guid) {
            if (guid.isEmpty()) {
                return read(id);
            }
            var key = new SchemaKey(SchemaId.of(SchemaRequests.guid(guid)), "");
            return coordinator
                    .probe(List.of(key), owner)
                    .thenCompose(found -> read(found.values().stream()
                            .findAny()
                            .orElseThrow(() -> SchemaErrorCode.SCHEMA_NOT_FOUND.exception(
                                    "Schema with " + key.id() + " not found"))
                            .id()));
        }

        CompletionStage<GetSchemaResponse> read(int id) {
            return coordinator.resolveSome(List.of(id), owner, deadlineMillis).thenCompose(entries -> {
                SchemaReply.Entry entry = entries.get(0);
                if (!entry.hasSchema()) {
                    throw SchemaErrorCode.SCHEMA_NOT_FOUND.exception("Schema " + id + " not found");
                }
                return isVisible(id, entry).thenApply(visible -> {
                    if (!visible) {
                        throw access.deny(caller, Operation.DESCRIBE, Resource.subject(""))
                                .asException();
                    }
                    entry.getDependencySubjectsList().forEach(used -> requireRead(caller, used));
                    return GetSchemaResponse.newBuilder()
                            .setSchema(entry.getSchema())
                            .setId(id)
                            .setGuid(entry.getGuid())
                            .build();
                });
            });
        }

        /** The entry's subjects may be incomplete or stale, so a denial needs a listing. */
        private CompletionStage<Boolean> isVisible(int id, SchemaReply.Entry entry) {
            var users = ListSubjectVersionsRequest.newBuilder().setId(id).setIncludeDeleted(true);
            return entry.getSubjectsList().stream().anyMatch(subject -> mayRead(caller, subject))
                    ? CompletableFuture.completedFuture(true)
                    : hold(entry.getSerializedSize(), () -> list(users.build()))
                            .thenApply(page -> page.getVersionsCount() > 0);
        }

        /** Continues to a page with a visible version, because the page token must not name a hidden subject. */
        CompletionStage<ListSubjectVersionsResponse> list(ListSubjectVersionsRequest request) {
            return send(command().setListVersions(SchemaRequests.page(request))).thenCompose(reply -> {
                List<SubjectVersion> all = reply.getPage().getVersionsList();
                List<SubjectVersion> visible = all.stream()
                        .filter(it -> mayRead(caller, it.getSubject()))
                        .toList();
                boolean more = reply.getPage().getMore();
                if (more && visible.isEmpty()) {
                    return list(request.toBuilder()
                            .setPageToken(SchemaRequests.pageTokenAfter(all))
                            .build());
                }
                return CompletableFuture.completedFuture(ListSubjectVersionsResponse.newBuilder()
                        .addAllVersions(visible)
                        .setNextPageToken(more ? SchemaRequests.pageTokenAfter(visible) : "")
                        .build());
            });
        }
    }
}
