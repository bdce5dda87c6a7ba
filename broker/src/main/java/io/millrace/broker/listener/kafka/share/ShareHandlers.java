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

/** The list of the share group APIs and their versions. */
public final class ShareHandlers {
    private ShareHandlers() {}

    public static void register(KafkaHandlers handlers, Apis apis) {
        ShareHeartbeatHandler members = new ShareHeartbeatHandler(apis);
        handlers.add(ApiKeys.SHARE_GROUP_HEARTBEAT, 1, 1, ShareGroupHeartbeatRequestData.class, members::heartbeat);

        ShareFetchHandlers records = new ShareFetchHandlers(apis);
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
