package io.millrace.coordinator.scheduler;

import io.millrace.coordinator.format.StoredSchedulerRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.coordinator.scheduler.state.IndexEntry;
import io.millrace.coordinator.scheduler.state.MessageStatus;
import io.millrace.coordinator.scheduler.state.SchedulerRecord;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.UUID;

/** The format of {@code __scheduler}. All records have the same key, so that each decision is atomic. */
final class SchedulerRecordCodec implements RecordCodec<SchedulerRecord> {
    @Override
    public String key(SchedulerRecord record) {
        return "index";
    }

    @Override
    public Bytes encode(SchedulerRecord record) {
        StoredSchedulerRecord.Builder stored = StoredSchedulerRecord.newBuilder();
        if (record instanceof SchedulerRecord.Entries it) {
            stored.getEntriesBuilder()
                    .addAllEntries(it.entries().stream()
                            .map(SchedulerRecordCodec::encodeEntry)
                            .toList());
        } else if (record instanceof SchedulerRecord.Request it) {
            stored.getRequestBuilder()
                    .setKeyHigh(it.key().getMostSignificantBits())
                    .setKeyLow(it.key().getLeastSignificantBits())
                    .setFirstId(it.firstId())
                    .setAccount(it.account())
                    .setAcceptedMillis(it.acceptedMillis());
        } else if (record instanceof SchedulerRecord.Counters it) {
            stored.getCountersBuilder().setLastId(it.lastId()).setLastNumber(it.lastNumber());
        } else if (record instanceof SchedulerRecord.PayloadRange it) {
            stored.getPayloadRangeBuilder()
                    .setStartOffset(it.startOffset())
                    .setEndOffset(it.endOffset())
                    .setGarbageBytes(it.garbageBytes());
        } else {
            stored.setDeletedTopicId(((SchedulerRecord.TopicDeleted) record).topicId());
        }
        return Bytes.wrap(stored.build().toByteArray());
    }

    @Override
    public Optional<SchedulerRecord> decode(String key, Bytes value) throws IOException {
        StoredSchedulerRecord stored =
                StoredSchedulerRecord.parser().parseFrom(value.unsafeArray(), value.unsafeOffset(), value.size());
        return switch (stored.getTypeCase()) {
            case ENTRIES ->
                Optional.of(new SchedulerRecord.Entries(stored.getEntries().getEntriesList().stream()
                        .map(SchedulerRecordCodec::decodeEntry)
                        .toList()));
            case REQUEST -> {
                var it = stored.getRequest();
                yield Optional.of(new SchedulerRecord.Request(
                        new UUID(it.getKeyHigh(), it.getKeyLow()),
                        it.getFirstId(),
                        it.getAcceptedMillis(),
                        it.getAccount()));
            }
            case COUNTERS ->
                Optional.of(new SchedulerRecord.Counters(
                        stored.getCounters().getLastId(), stored.getCounters().getLastNumber()));
            case PAYLOAD_RANGE -> {
                var it = stored.getPayloadRange();
                yield Optional.of(
                        new SchedulerRecord.PayloadRange(it.getStartOffset(), it.getEndOffset(), it.getGarbageBytes()));
            }
            case DELETED_TOPIC_ID -> Optional.of(new SchedulerRecord.TopicDeleted(stored.getDeletedTopicId()));
            case TYPE_NOT_SET -> Optional.empty();
        };
    }

    /** Skips a malformed record, which the runtime reports. Stopping would hold back the messages of many topics. */
    @Override
    public SchedulerRecord damaged(String key) {
        return new SchedulerRecord.Entries(List.of());
    }

    private static StoredSchedulerRecord.Entry encodeEntry(IndexEntry entry) {
        var stored = StoredSchedulerRecord.Entry.newBuilder()
                .setTopicId(entry.topicId())
                .setId(entry.id())
                .setPartition(entry.partition())
                .setStatus(StoredSchedulerRecord.Status.valueOf(entry.status().name()))
                .setDueMillis(entry.dueMillis())
                .setNumber(entry.number())
                .setPayloadOffset(entry.payloadOffset())
                .setSizeBytes(entry.sizeBytes())
                .setAccount(entry.account());
        entry.half().ifPresent(half -> stored.setProducerGroup(half.producerGroup())
                .setCheckIntervalMillis(half.checkIntervalMillis())
                .setChecks(half.checks()));
        return stored.build();
    }

    private static IndexEntry decodeEntry(StoredSchedulerRecord.Entry it) {
        if (it.getStatus() == StoredSchedulerRecord.Status.PREPARED
                && it.getProducerGroup().isEmpty()) {
            throw new IllegalArgumentException("a half message has no producer group");
        }
        return new IndexEntry(
                it.getTopicId(),
                it.getId(),
                it.getPartition(),
                MessageStatus.valueOf(it.getStatus().name()),
                it.getDueMillis(),
                it.getNumber(),
                it.getPayloadOffset(),
                it.getSizeBytes(),
                it.getProducerGroup().isEmpty()
                        ? Optional.empty()
                        : Optional.of(new IndexEntry.Half(
                                it.getProducerGroup(), it.getCheckIntervalMillis(), it.getChecks())),
                it.getAccount().intern());
    }
}
