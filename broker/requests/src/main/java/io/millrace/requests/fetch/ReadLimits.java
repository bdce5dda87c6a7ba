package io.millrace.requests.fetch;

import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.FetchRequest;

/**
 * The size and wait limits of a read, from the client's request and the broker's limits. The request fields are
 * unsigned, so a negative value here is a very large one.
 *
 * @param waitMillis the maximum time to wait for {@code minBytes}
 */
record ReadLimits(int maxBytes, int minBytes, int waitMillis) {
    static final int PARTITIONS_MAX = 1_000;

    /** The limits of a read that returns only offsets, because its caller is over the quota. */
    static final ReadLimits NO_RECORDS = new ReadLimits(0, 0, 0);

    static final int TOTAL_BYTES_MAX = 8 << 20;

    private static final int BYTES_DEFAULT = 1 << 20;
    static final int WAIT_MILLIS_MAX = 60_000;

    /**
     * Returns the limits of a fetch request.
     *
     * @param bytesMax the broker's limit
     * @throws ApiException if the requested wait is too long
     */
    static ReadLimits of(FetchRequest request, int bytesMax) {
        int maxBytes = bytes(request.getMaxBytes(), BYTES_DEFAULT, bytesMax);
        int wait = request.getMaxWaitMillis();
        if (wait < 0 || wait > WAIT_MILLIS_MAX) {
            throw invalid(
                    "max_wait_millis", Integer.toUnsignedString(wait) + " exceeds the limit of " + WAIT_MILLIS_MAX);
        }
        return new ReadLimits(maxBytes, bytes(request.getMinBytes(), 1, maxBytes), wait);
    }

    boolean allowsRecords() {
        return maxBytes > 0;
    }

    ReadLimits atMost(long bytes) {
        return new ReadLimits((int) Math.min(maxBytes, bytes), (int) Math.min(minBytes, bytes), waitMillis);
    }

    ReadLimits withoutWait() {
        return new ReadLimits(maxBytes, minBytes, 0);
    }

    /** Returns the byte limit for each of several partitions that has no limit of its own. */
    static int share(int maxBytes, int partitions) {
        return Math.max(1, maxBytes / partitions);
    }

    /**
     * Returns the byte limit for one of several partitions. It may exceed an equal share, because other partitions may
     * have less data. It is still capped, because memory is reserved for the sum of all limits.
     */
    int ofPartition(int requested, int partitions) {
        int share = share(maxBytes, partitions);
        return bytes(requested, share, Math.max(share, Math.min(maxBytes, TOTAL_BYTES_MAX / partitions)));
    }

    /** Returns the requested size, or the default if it is 0, capped at the maximum. */
    static int bytes(int requested, int defaultBytes, int max) {
        return requested < 0 ? max : Math.min(requested == 0 ? defaultBytes : requested, max);
    }

    /**
     * Checks the number of partitions in a request.
     *
     * @throws ApiException if there are none or too many
     */
    static void checkPartitions(int count) {
        if (count == 0 || count > PARTITIONS_MAX) {
            throw invalid("partitions", "must have 1 to " + PARTITIONS_MAX + " entries, not " + count);
        }
    }

    /**
     * Returns the format.
     *
     * @throws ApiException if this broker does not know it
     */
    static FetchRequest.Format requireKnown(FetchRequest.Format format) {
        if (format == FetchRequest.Format.UNRECOGNIZED) {
            throw invalid("format", "unknown format");
        }
        return format;
    }

    static ApiException invalid(String field, String problem) {
        return new RequestError.InvalidRequest(field, problem).asException();
    }
}
