package io.millrace.requests.produce;

import com.google.protobuf.ByteString;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.setting.Setting;
import io.millrace.coordinator.schema.SchemaRules;
import io.millrace.errors.ApiError;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.protocol.v1.Record;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/** The rules for the headers of records, and a topic's rules for keys and timestamps at the time of one request. */
public final class RecordRules {
    private static final int LATER_ERRORS_MAX = 1_000;

    private final SchemaRules schemas;
    private final long nowMillis;
    private final boolean requiresKey;
    private final long aheadMillisMax;
    private final long behindMillisMax;
    private int errors;

    RecordRules(TopicSettings settings, long nowMillis, SchemaRules schemas) {
        this.schemas = schemas;
        this.nowMillis = nowMillis;
        this.requiresKey = settings.isCompacted();
        // The limits do not apply to timestamps that the broker replaces.
        boolean keepsTimestamps = !settings.usesLogAppendTime();
        this.aheadMillisMax = keepsTimestamps ? settings.timestampAheadMillisMax() : TopicSettings.NO_LIMIT;
        this.behindMillisMax = keepsTimestamps ? settings.timestampBehindMillisMax() : TopicSettings.NO_LIMIT;
    }

    /** Returns the error for a record, or empty if it is valid. */
    Optional<ApiError> check(boolean hasKey, long timestampMillis) {
        if (requiresKey && !hasKey) {
            return Optional.of(new RequestError.InvalidRequest(
                    "records.key", "is required, because the topic's cleanup.policy includes compact"));
        } else if (isTooFarAhead(timestampMillis)) {
            return outOfRange(timestampMillis, aheadMillisMax, "ahead of", TopicSetting.MESSAGE_TIMESTAMP_AFTER_MAX_MS);
        } else if (timestampMillis != RecordBatch.NO_TIMESTAMP && nowMillis - timestampMillis > behindMillisMax) {
            return outOfRange(timestampMillis, behindMillisMax, "behind", TopicSetting.MESSAGE_TIMESTAMP_BEFORE_MAX_MS);
        }
        return Optional.empty();
    }

    /** Returns the error for the invalid records of a batch. Decodes the records only if a rule requires it. */
    Optional<ApiError> check(RecordBatch batch, int decompressedBytesMax) {
        boolean isAhead = isTooFarAhead(batch.maxTimestampMillis());
        if (isAhead || requiresKey || schemas.isEnabled() || behindMillisMax != TopicSettings.NO_LIMIT) {
            RecordCursor records = batch.cursor(decompressedBytesMax);
            List<RecordError.InvalidRecord> invalid = new ArrayList<>();
            for (int i = 0; (invalid.isEmpty() || errors <= LATER_ERRORS_MAX) && records.next(); i++) {
                Optional<ApiError> found = check(records.key() != null, records.timestampMillis())
                        .or(() -> schemas.isEnabled()
                                ? schemas.check(records.key(), records.value(), records.headers())
                                : Optional.empty());
                if (found.isPresent()) {
                    invalid.add(new RecordError.InvalidRecord(i, found.get()));
                    errors++;
                }
            }
            if (!invalid.isEmpty()) {
                RecordError.InvalidRecord first = invalid.remove(0);
                return Optional.of(new RecordError.InvalidRecord(first.index(), first.cause(), invalid));
            }
        }
        return isAhead ? check(true, batch.maxTimestampMillis()) : Optional.empty();
    }

    /** Returns the error if a record has too many headers. */
    public static Optional<ApiError> checkHeaderCount(int count, int countMax) {
        return count <= countMax
                ? Optional.empty()
                : Optional.of(new RequestError.InvalidRequest(
                        "records.headers",
                        "a record has " + count + " headers; the limit is " + countMax + ". Move data to the value"));
    }

    /** Converts the headers of a plain record. Throws INVALID_REQUEST for a key from JSON that is not Unicode text. */
    public static List<Header> headersOf(Record record) {
        try {
            return record.getHeadersList().stream()
                    .map(it -> new Header(it.getKey(), it.hasValue() ? ByteStrings.toBytes(it.getValue()) : null))
                    .toList();
        } catch (IllegalArgumentException e) {
            throw new RequestError.InvalidRequest("records.headers", String.valueOf(e.getMessage())).asException();
        }
    }

    /**
     * Returns the partition for a record without a key, if it has an id in the topic's deduplication.header. A retry
     * must reach the partition of the original, because each partition has its own window.
     */
    public static OptionalInt partitionOfId(Record record, TopicSettings settings, int partitionCount) {
        Optional<String> name = settings.deduplicationHeader();
        ByteString id = ByteString.EMPTY;
        for (int i = 0; name.isPresent() && i < record.getHeadersCount(); i++) {
            if (record.getHeaders(i).getKey().equals(name.get())) {
                id = record.getHeaders(i).getValue();
            }
        }
        return id.isEmpty()
                ? OptionalInt.empty()
                : OptionalInt.of(KeyPartitioner.forKey(ByteStrings.toBytes(id), partitionCount));
    }

    /** Retention would keep such a record, and all later ones, until its timestamp expires (KIP-937). */
    private boolean isTooFarAhead(long timestampMillis) {
        return timestampMillis - nowMillis > aheadMillisMax;
    }

    private Optional<ApiError> outOfRange(long timestampMillis, long limit, String direction, Setting<?> setting) {
        return Optional.of(new RecordError.InvalidTimestamp(
                timestampMillis + " is more than " + limit + " ms " + direction + " the cluster's time, " + nowMillis
                        + "; check the producer's clock and that the unit is milliseconds, or raise the topic's "
                        + setting.name()));
    }
}
