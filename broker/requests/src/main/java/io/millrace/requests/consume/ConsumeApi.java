package io.millrace.requests.consume;

import akka.NotUsed;
import akka.stream.javadsl.Source;
import io.millrace.protocol.v1.ConsumeRequest;
import io.millrace.protocol.v1.ConsumeResponse;
import io.millrace.requests.fetch.FetchApi;
import io.millrace.requests.group.GroupApi;
import io.millrace.requests.memory.ResponseBacklog;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.requests.request.RequestContext;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/** The implementation of {@code GroupService.Consume}. Thread-safe. */
public final class ConsumeApi {
    /** How long a shutdown waits for the members to leave. After that, their sessions expire. */
    private static final long STOP_TIMEOUT_MILLIS = 2_000;

    private final TopicLookup topics;
    private final GroupApi groups;
    private final FetchApi fetch;
    private final ExceptionMapper errors;
    private final OpenStreams streams = new OpenStreams();

    public ConsumeApi(TopicLookup topics, GroupApi groups, FetchApi fetch, ExceptionMapper errors) {
        this.topics = topics;
        this.groups = groups;
        this.fetch = fetch;
        this.errors = errors;
    }

    /**
     * Serves one stream, for which the broker runs a member of a consumer group. Requires {@code READ} on the group and
     * on its topics.
     *
     * <p>The stream retries temporary errors, and rejoins the group if its member is fenced. It ends with the other
     * errors of {@link GroupApi#heartbeat}, with {@code REQUEST_TIMED_OUT} if the client exceeds its processing
     * timeout, with {@code OVERLOADED} if there are too many streams, or with the failure of the requests.
     * {@code BROKER_NOT_READY} is thrown before the metadata is loaded, and ends the stream at shutdown.
     *
     * @param memory the account for the records, which the listener closes when it holds no more responses
     * @param backlog accounts for the commit results that the client has not read
     */
    public Source<ConsumeResponse, NotUsed> consume(
            Source<ConsumeRequest, NotUsed> requests,
            RequestContext caller,
            ResponseMemoryPool.Account memory,
            ResponseBacklog backlog) {
        topics.metadata(); // throws if this broker is not ready
        return requests.via(new ConsumeStage(groups, fetch, errors, caller, memory, backlog, streams));
    }

    /** Returns the number of streams, including those that have ended and are still leaving their group. */
    public int streamCount() {
        return streams.size();
    }

    /**
     * Fails all current and future streams with {@code BROKER_NOT_READY}. The stage completes when their members have
     * left their groups, or after 2 seconds.
     */
    public CompletionStage<Void> stop() {
        return streams.stop().completeOnTimeout(null, STOP_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }
}
