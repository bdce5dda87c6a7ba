package io.millrace.coordinator.schema;

import com.google.protobuf.InvalidProtocolBufferException;
import io.millrace.coordinator.format.SchemaCommand;
import io.millrace.coordinator.format.SchemaReply;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.record.CorruptRecordBatchException;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.GetSubjectVersionRequest;
import io.millrace.protocol.v1.ListSubjectVersionsRequest;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.SubjectVersion;
import io.millrace.schema.SchemaId;
import io.millrace.schema.WireFormat;
import io.millrace.tiering.RecordSchemas;
import java.io.IOException;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/**
 * The schemas of tiered topics in the object store. An archived schema is a {@link SchemaReply.Page} with the versions
 * that it references, each after its own references, and finally one of its own versions. Thread-safe.
 */
public final class SchemaArchive implements RecordSchemas {
    private static final long TIMEOUT_MILLIS = 10_000;
    /** Binary data can look like any number of ids. The lowest ones are kept, because a registry counts from 1. */
    private static final int IDS_MAX = 10_000;

    private final SchemaCoordinatorClient registry;

    public SchemaArchive(SchemaCoordinatorClient registry) {
        this.registry = registry;
    }

    @Override
    public void collectIds(RecordBatch batch, NavigableSet<Integer> ids, Set<UUID> guids) {
        if (batch.isControl() || !registry.exists()) {
            return;
        }
        try {
            for (StoredRecord record : batch.records()) {
                for (SchemaId id : WireFormat.idsOf(record)) {
                    if (id.guid() == null) {
                        ids.add(id.number());
                    } else if (guids.size() < IDS_MAX) {
                        guids.add(id.guid());
                    }
                }
                while (ids.size() > IDS_MAX) {
                    ids.pollLast();
                }
            }
        } catch (CorruptRecordBatchException e) {
            // No consumer can decode these records either.
        }
    }

    @Override
    public Map<UUID, Integer> idsOf(Set<UUID> guids) throws IOException {
        Map<UUID, Integer> ids = new HashMap<>();
        var keys = guids.stream().map(guid -> new SchemaSource.SchemaKey(SchemaId.of(guid), ""));
        try {
            registry.probe(keys.toList(), Owner.NONE)
                    .toCompletableFuture()
                    .join()
                    .forEach((key, found) -> ids.put(key.id().guid(), found.id()));
        } catch (CompletionException e) {
            throw unavailable(e);
        }
        return ids;
    }

    private static IOException unavailable(CompletionException e) {
        return new IOException("cannot archive the schemas of its records: " + ApiException.describe(e), e);
    }

    @Override
    public Map<Integer, byte[]> export(String topic, Set<Integer> ids) throws IOException {
        Map<Integer, byte[]> archived = new HashMap<>();
        try {
            var resolved = registry.resolve(ids, Owner.NONE).toCompletableFuture();
            for (int id : resolved.join().keySet()) {
                var users = SchemaCommand.ListVersions.newBuilder()
                        .setFilter(ListSubjectVersionsRequest.newBuilder()
                                .setId(id)
                                .setIncludeDeleted(true));
                Map<List<Object>, SubjectVersion> versions = new LinkedHashMap<>();
                read(SchemaCommand.newBuilder().setListVersions(users)).getPage().getVersionsList().stream()
                        .min(Comparator.comparing(it -> !it.getSubject().startsWith(topic + "-")))
                        .ifPresent(it -> addWithReferences(it.getSubject(), it.getVersion(), versions));
                archived.put(
                        id,
                        SchemaReply.Page.newBuilder()
                                .addAllVersions(versions.values())
                                .build()
                                .toByteArray());
            }
        } catch (CompletionException e) {
            throw unavailable(e);
        }
        return archived;
    }

    private void addWithReferences(String subject, int number, Map<List<Object>, SubjectVersion> versions) {
        if (!versions.containsKey(List.of(subject, number))) {
            var request = GetSubjectVersionRequest.newBuilder()
                    .setSubject(subject)
                    .setVersion(number)
                    .setIncludeDeleted(true);
            SubjectVersion version =
                    read(SchemaCommand.newBuilder().setGetVersion(request)).getVersion();
            version.getSchema()
                    .getReferencesList()
                    .forEach(it -> addWithReferences(it.getSubject(), it.getVersion(), versions));
            versions.put(
                    List.of(subject, number),
                    version.toBuilder().clearReferencedBy().clearGuid().build());
        }
    }

    private SchemaReply read(SchemaCommand.Builder command) {
        return registry.send(command.build(), Owner.NONE, registry.nowMillis() + TIMEOUT_MILLIS)
                .toCompletableFuture()
                .join();
    }

    /**
     * Registers archived schemas under their original ids, subjects and versions.
     *
     * @return fails with {@code SCHEMA_ERROR} if one of those belongs to another schema
     */
    public CompletionStage<?> restore(Collection<byte[]> archived, Owner caller) {
        CompletionStage<?> done = CompletableFuture.completedFuture(true);
        for (SubjectVersion version :
                archived.stream().flatMap(SchemaArchive::versionsIn).distinct().toList()) {
            var register = SchemaCommand.Register.newBuilder()
                    .setRestore(true)
                    .setRequest(RegisterSchemaRequest.newBuilder()
                            .setSubject(version.getSubject())
                            .setSchema(version.getSchema())
                            .setId(version.getId())
                            .setVersion(version.getVersion()));
            done = done.thenCompose(previous -> registry.send(
                    SchemaCommand.newBuilder().setRegister(register).build(),
                    caller,
                    registry.nowMillis() + TIMEOUT_MILLIS));
        }
        return done;
    }

    private static Stream<SubjectVersion> versionsIn(byte[] archived) {
        try {
            return SchemaReply.Page.parseFrom(archived).getVersionsList().stream();
        } catch (InvalidProtocolBufferException e) {
            throw new RequestError.InvalidRequest("source_url", "has a schema in an unknown format").asException();
        }
    }
}
