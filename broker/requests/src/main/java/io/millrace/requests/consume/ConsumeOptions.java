package io.millrace.requests.consume;

import io.millrace.coordinator.filter.RecordFilter;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.ConsumeSubscription;
import io.millrace.protocol.v1.Isolation;
import io.millrace.protocol.v1.MemberSubscription;
import io.millrace.protocol.v1.SubscribePartition;

/** The subscription of a stream, with defaults applied. The group API validates the rest when the member joins. */
record ConsumeOptions(
        String group,
        MemberSubscription subscription,
        boolean startsAtLatest,
        Isolation isolation,
        String filter,
        int uncommittedRecordsMax,
        int processingTimeoutMillis) {
    /** The two defaults are Kafka's max.poll.records and max.poll.interval.ms, which allow 600 ms for each record. */
    private static final int UNCOMMITTED_RECORDS_DEFAULT = 500;

    private static final int PROCESSING_TIMEOUT_MILLIS_DEFAULT = 300_000;
    private static final int UNCOMMITTED_RECORDS_MAX = 1_000_000;
    private static final int PROCESSING_TIMEOUT_MILLIS_MIN = 1_000;
    private static final int PROCESSING_TIMEOUT_MILLIS_MAX = 1_800_000;

    /**
     * The rebalance timeout starts when a heartbeat is sent, but the client's time starts with the response. This
     * margin covers the longest heartbeat.
     */
    private static final int REBALANCE_MARGIN_MILLIS = 15_000;

    /**
     * Validates a subscription.
     *
     * @throws ApiException INVALID_REQUEST if a field is invalid
     */
    static ConsumeOptions of(ConsumeSubscription request) {
        if (request.getTopicsCount() == 0 && request.getPattern().isEmpty()) {
            throw new RequestError.InvalidRequest("topics", "must not be empty unless a pattern is set").asException();
        } else if (request.getStart() == SubscribePartition.End.UNRECOGNIZED) {
            throw new RequestError.InvalidRequest("start", "must be EARLIEST or LATEST").asException();
        } else if (request.getIsolation() == Isolation.UNRECOGNIZED) {
            throw new RequestError.InvalidRequest("isolation", "must be READ_COMMITTED or READ_UNCOMMITTED")
                    .asException();
        }
        RecordFilter.checkLength(request.getFilter()); // the first fetch compiles it
        int records = inRange(
                "max_uncommitted_records",
                request.getMaxUncommittedRecords(),
                UNCOMMITTED_RECORDS_DEFAULT,
                1,
                UNCOMMITTED_RECORDS_MAX);
        int timeoutMillis = inRange(
                "processing_timeout_millis",
                request.getProcessingTimeoutMillis(),
                PROCESSING_TIMEOUT_MILLIS_DEFAULT,
                PROCESSING_TIMEOUT_MILLIS_MIN,
                PROCESSING_TIMEOUT_MILLIS_MAX);
        MemberSubscription subscription = MemberSubscription.newBuilder()
                .addAllTopics(request.getTopicsList())
                .setPattern(request.getPattern())
                .setFilter(request.getFilter())
                .setSessionTimeoutMillis(request.getSessionTimeoutMillis())
                .setRebalanceTimeoutMillis(timeoutMillis + REBALANCE_MARGIN_MILLIS)
                .build();
        boolean startsAtLatest = request.getStart() == SubscribePartition.End.LATEST;
        return new ConsumeOptions(
                request.getGroup(),
                subscription,
                startsAtLatest,
                request.getIsolation(),
                request.getFilter(),
                records,
                timeoutMillis);
    }

    private static int inRange(String field, int requested, int defaultValue, int min, int max) {
        if (requested != 0 && (requested < min || requested > max)) {
            String problem =
                    "is " + Integer.toUnsignedString(requested) + ", but must be 0 or between " + min + " and ";
            throw new RequestError.InvalidRequest(field, problem + max).asException();
        }
        return requested == 0 ? defaultValue : requested;
    }
}
