package io.millrace.broker.listener.kafka.share;

import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.requests.Apis;
import io.millrace.shaded.kafka.common.message.AlterShareGroupOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteShareGroupOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeShareGroupOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.ShareAcknowledgeRequestData;
import io.millrace.shaded.kafka.common.message.ShareFetchRequestData;
import io.millrace.shaded.kafka.common.message.ShareGroupDescribeRequestData;
import io.millrace.shaded.kafka.common.message.ShareGroupHeartbeatRequestData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/** The list of the share group APIs and their versions, and the sessions that they share. Thread-safe. */
public final class ShareHandlers {
    /** How long a stopping broker waits for acknowledgements. */
    private static final long DRAIN_MILLIS = 3_000;

    private final Apis apis;
    private final ShareSessionCache sessions;

    public ShareHandlers(Apis apis) {
        this.apis = apis;
        this.sessions = new ShareSessionCache(apis.queues().shares());
    }

    /**
     * Waits until the consumers have acknowledged the records that this broker has sent, or until a timeout. A Kafka
     * consumer acknowledges a record only in the session that delivered it, so the connections must stay open.
     */
    public CompletionStage<Void> drain() {
        return sessions.drain().completeOnTimeout(null, DRAIN_MILLIS, TimeUnit.MILLISECONDS);
    }

    public void register(KafkaHandlers handlers) {
        ShareHeartbeatHandler members = new ShareHeartbeatHandler(apis);
        handlers.add(ApiKeys.SHARE_GROUP_HEARTBEAT, 1, 1, ShareGroupHeartbeatRequestData.class, members::heartbeat);

        ShareFetchHandlers records = new ShareFetchHandlers(apis, sessions);
        handlers.add(ApiKeys.SHARE_FETCH, 1, 2, ShareFetchRequestData.class, records::fetch);
        handlers.add(ApiKeys.SHARE_ACKNOWLEDGE, 1, 2, ShareAcknowledgeRequestData.class, records::acknowledge);

        ShareDescribeHandlers groups = new ShareDescribeHandlers(apis);
        handlers.add(ApiKeys.SHARE_GROUP_DESCRIBE, 1, 1, ShareGroupDescribeRequestData.class, groups::describe);
        handlers.add(
                ApiKeys.DESCRIBE_SHARE_GROUP_OFFSETS,
                0,
                1,
                DescribeShareGroupOffsetsRequestData.class,
                groups::offsets);

        ShareOffsetHandlers offsets = new ShareOffsetHandlers(apis);
        handlers.add(ApiKeys.ALTER_SHARE_GROUP_OFFSETS, 0, 0, AlterShareGroupOffsetsRequestData.class, offsets::alter);
        handlers.add(
                ApiKeys.DELETE_SHARE_GROUP_OFFSETS, 0, 0, DeleteShareGroupOffsetsRequestData.class, offsets::delete);
    }
}
