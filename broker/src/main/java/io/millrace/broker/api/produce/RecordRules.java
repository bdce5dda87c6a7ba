package io.millrace.broker.api.produce;

import io.millrace.broker.error.ApiError;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordCursor;
import java.util.Optional;

/** A topic's rules for the keys and timestamps of records, at the time of one request. */
final class RecordRules {
    private final long nowMillis;
    private final boolean requiresKey;
    private final long aheadMillisMax;
    private final long behindMillisMax;

    RecordRules(TopicSettings settings, long nowMillis) {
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
            return Optional.of(new ApiError.InvalidRequest(
                    "records.key", "is required, because the topic's cleanup.policy includes compact"));
        } else if (isTooFarAhead(timestampMillis)) {
            return outOfRange(timestampMillis, aheadMillisMax, "ahead of", TopicSetting.MESSAGE_TIMESTAMP_AFTER_MAX_MS);
        } else if (timestampMillis != RecordBatch.NO_TIMESTAMP && nowMillis - timestampMillis > behindMillisMax) {
            return outOfRange(timestampMillis, behindMillisMax, "behind", TopicSetting.MESSAGE_TIMESTAMP_BEFORE_MAX_MS);
        }
        return Optional.empty();
    }

    /** Returns the error for the first invalid record of a batch. Decodes the records only if a rule requires it. */
    Optional<ApiError> check(RecordBatch batch, int decompressedBytesMax) {
        boolean isAhead = isTooFarAhead(batch.maxTimestampMillis());
        if (isAhead || requiresKey || behindMillisMax != TopicSettings.NO_LIMIT) {
            RecordCursor records = batch.cursor(decompressedBytesMax);
            for (int i = 0; records.next(); i++) {
                Optional<ApiError> found = check(records.key() != null, records.timestampMillis());
                if (found.isPresent()) {
                    return Optional.of(new ApiError.InvalidRecord(i, found.get()));
                }
            }
        }
        return isAhead ? check(true, batch.maxTimestampMillis()) : Optional.empty();
    }

    /** Retention would keep such a record, and all later ones, until its timestamp expires (KIP-937). */
    private boolean isTooFarAhead(long timestampMillis) {
        return timestampMillis - nowMillis > aheadMillisMax;
    }

    private Optional<ApiError> outOfRange(long timestampMillis, long limit, String direction, TopicSetting setting) {
        return Optional.of(new ApiError.InvalidRequest(
                ProduceValidator.TIMESTAMP_FIELD,
                timestampMillis + " is more than " + limit + " ms " + direction + " the cluster's time, " + nowMillis
                        + "; check the producer's clock and that the unit is milliseconds, or raise the topic's "
                        + setting.key()));
    }
}
