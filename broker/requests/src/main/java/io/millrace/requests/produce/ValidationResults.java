package io.millrace.requests.produce;

import io.millrace.errors.ApiError;
import io.millrace.errors.RecordError;
import io.millrace.partition.producer.DuplicateRecord;
import io.millrace.protocol.v1.ProduceResult;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.TreeMap;

/**
 * The validation result for each message of a produce request, in order. A message is either a plain record or a whole
 * batch.
 */
final class ValidationResults {
    private sealed interface Result {
        record Valid(int recordCount, long timestampMillis) implements Result {}

        record Invalid(ApiError error) implements Result {}
    }

    /** The approximate heap size in bytes of the result for a valid message, and for an invalid one. */
    private static final long RESULT_BYTES = 100;

    static final long ERROR_BYTES = 600;

    /** A sentinel that sorts after all real duplicates. */
    private static final DuplicateRecord NONE = new DuplicateRecord(Integer.MAX_VALUE, -1);

    private final List<Result> messages = new ArrayList<>();
    private int recordCount;

    void addValid(int records, long timestampMillis) {
        recordCount = Math.addExact(recordCount, records);
        messages.add(new Result.Valid(records, timestampMillis));
    }

    void addInvalid(ApiError error) {
        messages.add(new Result.Invalid(error));
    }

    /** Returns the number of records in all valid messages. */
    int recordCount() {
        return recordCount;
    }

    /** Returns the approximate heap size of {@link #results}. */
    long resultsBytes() {
        return messages.stream()
                .mapToLong(message -> message instanceof Result.Valid ? RESULT_BYTES : ERROR_BYTES)
                .sum();
    }

    /**
     * Checks that all messages are valid.
     *
     * @throws io.millrace.errors.ApiException listing all invalid messages, if there are any
     */
    void requireAllValid() {
        TreeMap<Integer, ApiError> invalid = new TreeMap<>();
        for (int i = 0; i < messages.size(); i++) {
            if (messages.get(i) instanceof Result.Invalid found) {
                invalid.put(i, found.error());
            }
        }
        if (!invalid.isEmpty()) {
            throw new RecordError.MessagesRejected(invalid).asException();
        }
    }

    /**
     * Returns one result for each message.
     *
     * @param baseOffset the offset of the first record that was written
     * @param duplicates sorted by their index among the records of valid messages
     */
    List<ProduceResult> results(long baseOffset, List<DuplicateRecord> duplicates) {
        List<ProduceResult> results = new ArrayList<>(messages.size());
        Iterator<DuplicateRecord> remaining = duplicates.iterator();
        DuplicateRecord next = remaining.hasNext() ? remaining.next() : NONE;
        long offset = baseOffset;
        int index = 0;
        for (Result message : messages) {
            ProduceResult.Builder result = ProduceResult.newBuilder();
            if (message instanceof Result.Valid valid) {
                long first = next.recordIndex() == index ? next.offset() : offset;
                int end = index + valid.recordCount();
                int found = 0;
                for (; next.recordIndex() < end; next = remaining.hasNext() ? remaining.next() : NONE) {
                    found++;
                }
                result.setWritten(ProduceResult.Written.newBuilder()
                        .setOffset(first)
                        .setTimestampMillis(valid.timestampMillis())
                        .setDuplicate(found == valid.recordCount()));
                offset += valid.recordCount() - found;
                index = end;
            } else if (message instanceof Result.Invalid invalid) {
                result.setError(invalid.error().toProto());
            }
            results.add(result.build());
        }
        return results;
    }
}
