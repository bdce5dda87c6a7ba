package io.millrace.coordinator.schema.state;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.millrace.coordinator.format.StoredSchemaRecord;
import io.millrace.coordinator.format.StoredSchemaRecord.Schema;
import io.millrace.errors.RequestError;
import io.millrace.protocol.Sha256;
import io.millrace.protocol.v1.StateItem;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The registry as a standby's copier sees it: the stored records of each checkpoint key. An import cannot make an exact
 * copy, because it never replaces a version, and a failover could leave a subject in the mode IMPORT.
 */
final class SchemaCopies {
    private static final int KEYS_PER_PAGE = 1_000;

    private final SchemaTable table;

    SchemaCopies(SchemaTable table) {
        this.table = table;
    }

    StateItem.Builder read(StateItem request) {
        StateItem.Builder response = StateItem.newBuilder();
        if (!request.hasAfter()) {
            records(request.getName()).forEach(record -> response.addEncoded(record.toByteString()));
            return response;
        }
        Optional<String> key = table.keyAfter(request.getAfter());
        for (int i = 0; key.isPresent() && i < KEYS_PER_PAGE; i++, key = key.flatMap(table::keyAfter)) {
            List<StoredSchemaRecord> records = records(key.get());
            if (!records.isEmpty()) {
                response.putVersions(key.get(), hash(records));
            }
            response.setAfter(key.get());
        }
        return key.isPresent() ? response : response.clearAfter();
    }

    /** Omits a permanently deleted schema. The counter keeps its id from being assigned again. */
    private List<StoredSchemaRecord> records(String key) {
        return table.snapshot(key)
                .map(StoredSchemaRecord.Builder::build)
                .filter(it -> !it.hasSchema() || it.getSchema().hasDefinition())
                .toList();
    }

    private static long hash(List<StoredSchemaRecord> records) {
        MessageDigest digest = Sha256.newDigest();
        records.forEach(it ->
                digest.update(it.hasSchema() ? it.getSchema().getFingerprint().toByteArray() : it.toByteArray()));
        return records.get(0).hasCounter()
                ? records.get(0).getCounter().getLastId()
                : ByteBuffer.wrap(digest.digest()).getLong();
    }

    /** Returns the records that replace a key. It throws if they would leave a version without its schema. */
    List<StoredSchemaRecord.Builder> replace(StateItem item) {
        String key = item.getName();
        List<StoredSchemaRecord.Builder> records = new ArrayList<>();
        var removal = StoredSchemaRecord.newBuilder();
        if (key.startsWith(SchemaTable.SUBJECT_KEY)) {
            String subject = key.substring(SchemaTable.SUBJECT_KEY.length());
            removal.getDeletionBuilder()
                    .setSubject(subject)
                    .setPermanent(true)
                    .addAllVersions(table.versions(subject).keySet());
            var defaults = StoredSchemaRecord.Settings.newBuilder().setSubject(subject);
            records.addAll(List.of(removal, StoredSchemaRecord.newBuilder().setSettings(defaults)));
        } else if (key.startsWith(SchemaTable.ID_KEY) && item.getEncodedCount() == 0) {
            SchemaStateMachine.permit(
                    table.versionsWithId(SchemaTable.idOf(key)).isEmpty(), "A subject still uses it");
            removal.getDeletionBuilder().addUnusedIds(SchemaTable.idOf(key));
            records.add(removal);
        }
        for (ByteString encoded : item.getEncodedList()) {
            var record = parse(encoded);
            Schema used = table.schema(record.getVersion().getId());
            SchemaStateMachine.permit(!record.hasVersion() || used.hasDefinition(), "A schema is not copied yet");
            // The other fields of the counter describe this cluster's own history.
            var counter =
                    table.counter().toBuilder().setLastId(record.getCounter().getLastId());
            records.add(record.hasCounter() ? record.setCounter(counter) : record);
        }
        return records;
    }

    private static StoredSchemaRecord.Builder parse(ByteString encoded) {
        try {
            return StoredSchemaRecord.newBuilder().mergeFrom(encoded);
        } catch (InvalidProtocolBufferException e) {
            throw new RequestError.InvalidRequest("encoded", "is not a stored schema record").asException();
        }
    }
}
