package io.millrace.coordinator.schema.state;

import com.google.protobuf.ByteString;
import io.millrace.coordinator.format.SchemaCommand;
import io.millrace.coordinator.format.SchemaReply;
import io.millrace.coordinator.format.StoredSchemaRecord.Schema;
import io.millrace.coordinator.format.StoredSchemaRecord.Version;
import io.millrace.coordinator.format.SubjectRevision;
import io.millrace.errors.ApiException;
import io.millrace.errors.SchemaErrorCode;
import io.millrace.protocol.Sha256;
import io.millrace.protocol.v1.CheckSchemaRequest;
import io.millrace.protocol.v1.GetSubjectVersionRequest;
import io.millrace.protocol.v1.ListSubjectVersionsRequest;
import io.millrace.protocol.v1.LookUpSchemaRequest;
import io.millrace.protocol.v1.SchemaConfig;
import io.millrace.protocol.v1.SchemaConfig.Compatibility;
import io.millrace.protocol.v1.SchemaConfig.Mode;
import io.millrace.protocol.v1.SchemaConfigResponse;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.protocol.v1.SchemaReference;
import io.millrace.protocol.v1.SubjectVersion;
import io.millrace.schema.Schemas;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The reads of a {@link SchemaTable}. Each result has a bounded size. A refusal is an {@code ApiException}. */
final class SchemaQueries {
    private static final int PAGE_VERSIONS = 1_000;
    private static final int PAGE_BYTES = 1 << 20;
    private static final int ENTRY_SUBJECTS_MAX = 32;
    private static final int CANDIDATES_MAX = 1_000;
    private static final SchemaConfig DEFAULTS = SchemaConfig.newBuilder()
            .setCompatibility(Compatibility.BACKWARD)
            .setMode(Mode.READWRITE)
            .setNormalize(false)
            .build();

    private final SchemaTable table;

    SchemaQueries(SchemaTable table) {
        this.table = table;
    }

    SchemaConfigResponse config(String subject) {
        return SchemaConfigResponse.newBuilder()
                .setConfigured(table.configured(subject))
                .setEffective(effective(subject))
                .setLastId(subject.isEmpty() ? (int) Math.min(table.counter().getLastId(), Integer.MAX_VALUE) : 0)
                .build();
    }

    SchemaConfig effective(String subject) {
        SchemaConfig registry = table.configured("");
        SchemaConfig.Builder config = DEFAULTS.toBuilder().mergeFrom(registry).mergeFrom(table.configured(subject));
        return (registry.getMode() == Mode.READONLY_OVERRIDE ? config.setMode(registry.getMode()) : config).build();
    }

    Version latest(String subject, boolean includeDeleted) {
        return table.latestFirst(subject, includeDeleted)
                .findFirst()
                .orElseThrow(() -> SchemaErrorCode.SUBJECT_NOT_FOUND.exception("Subject '" + subject + "' not found"));
    }

    /** @param number 0 or -1 for the latest */
    Version version(String subject, int number, boolean includeDeleted) {
        Version latest = latest(subject, includeDeleted);
        Version found = number <= 0 ? latest : table.versions(subject).get(number);
        if (found == null || (found.getDeleted() && !includeDeleted)) {
            throw SchemaErrorCode.VERSION_NOT_FOUND.exception(
                    "Version " + number + " not found in subject '" + subject + "'");
        }
        return found;
    }

    SubjectVersion get(GetSubjectVersionRequest request) {
        Version found = version(request.getSubject(), request.getVersion(), request.getIncludeDeleted());
        return describe(found)
                .addAllReferencedBy(table.referrers(found)
                        .filter(it -> !it.getDeleted())
                        .map(Version::getId)
                        .distinct()
                        .toList())
                .build();
    }

    SubjectVersion.Builder lookUp(LookUpSchemaRequest request) {
        String subject =
                latest(request.getSubject(), request.getIncludeDeleted()).getSubject();
        return describe(matching(subject, identify(request.getSchema()), request.getIncludeDeleted())
                .min(Comparator.comparing(Version::getDeleted))
                .orElseThrow(() ->
                        SchemaErrorCode.SCHEMA_NOT_FOUND.exception("Schema not found in subject '" + subject + "'")));
    }

    Stream<Version> matching(String subject, Schema schema, boolean includeDeleted) {
        return table.latestFirst(subject, includeDeleted)
                .filter(it -> table.schema(it.getId()).getFingerprint().equals(schema.getFingerprint()));
    }

    /**
     * Binds a definition to the schemas that it refers to. Their ids are part of the fingerprint, because a version
     * number can be reused after a permanent deletion. The fingerprint is stored, so its input must never change.
     */
    Schema identify(SchemaDefinition definition) {
        Schema.Builder schema = Schema.newBuilder();
        SchemaDefinition.Builder bound =
                schema.getDefinitionBuilder().setType(definition.getType()).setText(definition.getText());
        List<Object> parts = new ArrayList<>(List.of(definition.getTypeValue(), definition.getText()));
        for (SchemaReference reference : definition.getReferencesList()) {
            Version target = target(reference, reference.getVersion() > 0);
            bound.addReferencesBuilder()
                    .setName(reference.getName())
                    .setSubject(target.getSubject())
                    .setVersion(target.getVersion());
            schema.addReferenceIds(target.getId());
            parts.addAll(List.of(reference.getName(), target.getSubject(), target.getVersion(), target.getId()));
        }
        MessageDigest digest = Sha256.newDigest();
        parts.stream()
                .map(String::valueOf)
                .forEach(it -> digest.update((it.length() + ":" + it).getBytes(StandardCharsets.UTF_8)));
        return schema.setFingerprint(ByteString.copyFrom(digest.digest())).build();
    }

    Version target(SchemaReference reference, boolean includeDeleted) {
        try {
            return version(reference.getSubject(), reference.getVersion(), includeDeleted);
        } catch (ApiException e) {
            throw SchemaErrorCode.INVALID_SCHEMA.exception(
                    "Invalid schema: it refers to " + name(reference.getSubject(), reference.getVersion())
                            + ", which does not exist; register that first");
        }
    }

    SchemaReply.Prepared prepare(CheckSchemaRequest request) {
        Schema schema = identify(request.getSchema());
        Set<Integer> references = Set.copyOf(schema.getReferenceIdsList());
        SchemaDefinition.Type type = schema.getDefinition().getType();
        var prepared = SchemaReply.Prepared.newBuilder()
                .setRevision(revision(request.getSubject(), schema, request.getVersion()))
                .setEntry(entry(schema));
        table.latestFirst(request.getSubject(), true)
                .sorted(Comparator.comparing(Version::getDeleted))
                .limit(CANDIDATES_MAX)
                .map(it -> table.schema(it.getId()))
                .filter(it -> it.getDefinition().getType() == type)
                .forEach(it -> {
                    if (Set.copyOf(it.getReferenceIdsList()).equals(references)) {
                        prepared.addIdsWithSameReferences(it.getId());
                    } else if (type == SchemaDefinition.Type.AVRO && references.isEmpty()) {
                        prepared.addIdsWithReferences(it.getId());
                    }
                });
        return prepared.build();
    }

    /** @param number the version to compare with, -1 for the latest if any, or 0 for those that the level selects */
    SubjectRevision revision(String subject, Schema schema, int number) {
        SchemaConfig config = effective(subject);
        var revision = SubjectRevision.newBuilder().setConfig(config).addAllReferenceIds(schema.getReferenceIdsList());
        int count = switch (config.getCompatibility()) {
            case NONE -> 0;
            case BACKWARD, FORWARD, FULL -> 1;
            default -> Integer.MAX_VALUE;
        };
        Stream<Version> versions =
                number <= 0 ? table.latestFirst(subject, false) : Stream.of(version(subject, number, false));
        versions.limit(number < 0 ? Math.min(count, 1) : count)
                .forEach(it -> revision.addComparedBuilder()
                        .setVersion(it.getVersion())
                        .setId(it.getId()));
        return revision.build();
    }

    SchemaReply.Resolved resolve(List<Integer> ids) {
        SchemaReply.Resolved.Builder resolved = SchemaReply.Resolved.newBuilder();
        long bytes = 0;
        for (int id : ids) {
            Schema schema = table.schema(id);
            SchemaReply.Entry entry = schema.hasDefinition() ? entry(schema) : SchemaReply.Entry.getDefaultInstance();
            bytes += entry.getSerializedSize();
            if (bytes > PAGE_BYTES && resolved.getEntriesCount() > 0) {
                break;
            }
            resolved.addEntries(entry);
        }
        return resolved.build();
    }

    SchemaReply.Probed probe(List<SubjectVersion> keys) {
        SchemaReply.Probed.Builder probed = SchemaReply.Probed.newBuilder();
        Map<String, Set<Integer>> idsBySubject = new HashMap<>();
        for (SubjectVersion key : keys) {
            Set<Integer> ids = key.getGuid().isEmpty() ? Set.of(key.getId()) : table.idsWithGuid(key.getGuid());
            Schema schema = ids.stream()
                    .filter(id -> key.getSubject().isEmpty()
                            || idsBySubject
                                    .computeIfAbsent(
                                            key.getSubject(),
                                            it -> table.latestFirst(it, false)
                                                    .map(Version::getId)
                                                    .collect(Collectors.toSet()))
                                    .contains(id))
                    .map(table::schema)
                    .filter(Schema::hasDefinition)
                    .findFirst()
                    .orElse(Schema.getDefaultInstance());
            probed.addIds(schema.getId())
                    .addSizes(
                            schema.hasDefinition()
                                    ? schema.getSerializedSize()
                                            + (int) DependencyGraph.addTo(table, schema, SchemaReply.Entry.newBuilder())
                                    : 0);
        }
        return probed.build();
    }

    private SchemaReply.Entry entry(Schema schema) {
        SchemaReply.Entry.Builder entry = SchemaReply.Entry.newBuilder();
        entry.setGuid(SchemaTable.guidOf(schema.getFingerprint()))
                .getSchemaBuilder()
                .setDefinition(schema.getDefinition());
        table.versionsWithId(schema.getId()).stream()
                .limit(ENTRY_SUBJECTS_MAX)
                .forEach(it -> entry.addSubjects(it.getSubject()));
        if (DependencyGraph.addTo(table, schema, entry) > Schemas.RESOLVED_BYTES_MAX) {
            throw DependencyGraph.tooMany();
        }
        return entry.build();
    }

    SchemaReply.Page list(SchemaCommand.ListVersions command) {
        ListSubjectVersionsRequest filter = command.getFilter();
        NavigableSet<String> subjects =
                filter.getSubject().isEmpty() ? table.subjects() : new TreeSet<>(Set.of(filter.getSubject()));
        SchemaReply.Page.Builder page = SchemaReply.Page.newBuilder();
        for (String subject : subjects.tailSet(command.getAfterSubject())) {
            int after = subject.equals(command.getAfterSubject()) ? command.getAfterVersion() : 0;
            Collection<Version> versions = filter.getLatestOnly()
                    ? table.latestFirst(subject, filter.getIncludeDeleted())
                            .limit(after == 0 ? 1 : 0)
                            .toList()
                    : table.versions(subject).tailMap(after, false).values();
            for (Version version : versions) {
                if (page.getVersionsCount() == PAGE_VERSIONS) {
                    return page.setMore(true).build();
                } else if ((filter.getIncludeDeleted() || !version.getDeleted())
                        && (filter.getId() == 0 || filter.getId() == version.getId())) {
                    var type = table.schema(version.getId()).getDefinition().getType();
                    page.addVersions(summary(version)
                            .setSchema(SchemaDefinition.newBuilder().setType(type)));
                }
            }
        }
        return page.build();
    }

    SubjectVersion.Builder describe(Version version) {
        Schema schema = table.schema(version.getId());
        if (!schema.hasDefinition()) {
            throw SchemaErrorCode.STORE_ERROR.exception(
                    "The record of schema " + version.getId() + " is damaged; import the schema again with this id");
        }
        return summary(version).setSchema(schema.getDefinition()).setGuid(SchemaTable.guidOf(schema.getFingerprint()));
    }

    private static SubjectVersion.Builder summary(Version version) {
        return SubjectVersion.newBuilder()
                .setSubject(version.getSubject())
                .setVersion(version.getVersion())
                .setId(version.getId())
                .setDeleted(version.getDeleted());
    }

    static String name(String subject, int version) {
        return "version " + version + " of subject '" + subject + "'";
    }
}
