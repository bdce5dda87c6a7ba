package io.millrace.coordinator.share;

import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.coordinator.share.state.ShareRecord;
import io.millrace.coordinator.share.state.ShareSettings;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.util.Optional;

/** The log format of share groups: the messages of {@code share_records.proto}. */
final class ShareRecordCodec implements RecordCodec<ShareRecord> {
    @Override
    public String key(ShareRecord record) {
        return record.group();
    }

    @Override
    public Bytes encode(ShareRecord record) {
        return Bytes.wrap(record.value().toByteArray());
    }

    @Override
    public Optional<ShareRecord> decode(String group, Bytes value) throws IOException {
        if (value.isEmpty()) {
            throw new IOException("the record is empty");
        }
        StoredShareRecord stored =
                StoredShareRecord.parser().parseFrom(value.unsafeArray(), value.unsafeOffset(), value.size());
        if (stored.hasGroup()) {
            ShareSettings.of(stored.getGroup().getOverridesMap()); // fails here, where it damages only this group
        }
        return stored.getTypeCase() == StoredShareRecord.TypeCase.TYPE_NOT_SET
                ? Optional.empty()
                : Optional.of(new ShareRecord(group, stored));
    }

    @Override
    public ShareRecord damaged(String group) {
        return new ShareRecord(
                group, StoredShareRecord.newBuilder().setDamaged(true).build());
    }
}
