package io.millrace.requests.consume;

import io.millrace.errors.ApiError;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitOffsetsResponse;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.FetchOffsetsResponse;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.LeaveGroupRequest;
import io.millrace.protocol.v1.LeaveGroupResponse;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.requests.memory.OutboundResponse;
import java.util.function.Consumer;

/**
 * The requests that a {@link ConsumeSession} sends. Each request ends with one callback, which runs later and never
 * concurrently with another method of the session.
 */
interface ConsumeBackend {
    /** The timeout of a request, in addition to the time that it asks the server to wait. */
    long TIMEOUT_MILLIS = 5_000;

    /** The callbacks of one request. */
    record RequestCallback<R>(Consumer<R> onResponse, Consumer<ApiError> onError) {}

    void heartbeat(HeartbeatRequest request, RequestCallback<HeartbeatResponse> callback);

    void leave(LeaveGroupRequest request, RequestCallback<LeaveGroupResponse> callback);

    void commit(CommitOffsetsRequest request, RequestCallback<CommitOffsetsResponse> callback);

    void fetchOffsets(FetchOffsetsRequest request, RequestCallback<FetchOffsetsResponse> callback);

    void listOffsets(ListOffsetsRequest request, RequestCallback<ListOffsetsResponse> callback);

    /** Fetches records. The response is charged to the response memory until its {@code onSent} is called. */
    void fetch(FetchRequest request, RequestCallback<OutboundResponse<FetchResponse>> callback);
}
