package io.millrace.broker.listener.kafka.group;

import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.broker.listener.kafka.request.TopicIds;
import io.millrace.requests.Apis;
import io.millrace.shaded.kafka.common.message.DeleteGroupsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeGroupsRequestData;
import io.millrace.shaded.kafka.common.message.FindCoordinatorRequestData;
import io.millrace.shaded.kafka.common.message.HeartbeatRequestData;
import io.millrace.shaded.kafka.common.message.JoinGroupRequestData;
import io.millrace.shaded.kafka.common.message.LeaveGroupRequestData;
import io.millrace.shaded.kafka.common.message.ListGroupsRequestData;
import io.millrace.shaded.kafka.common.message.OffsetCommitRequestData;
import io.millrace.shaded.kafka.common.message.OffsetDeleteRequestData;
import io.millrace.shaded.kafka.common.message.OffsetFetchRequestData;
import io.millrace.shaded.kafka.common.message.SyncGroupRequestData;
import io.millrace.shaded.kafka.common.message.TxnOffsetCommitRequestData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;

/**
 * The registration of the group APIs. The oldest versions must stay, because librdkafka detects group support by them.
 */
public final class GroupHandlers {
    private GroupHandlers() {}

    public static void register(KafkaHandlers handlers, Apis apis) {
        ClassicGroupHandlers classic = new ClassicGroupHandlers(apis.classicGroups());
        handlers.add(ApiKeys.JOIN_GROUP, 0, 9, JoinGroupRequestData.class, classic::join);
        handlers.add(ApiKeys.SYNC_GROUP, 0, 5, SyncGroupRequestData.class, classic::sync);
        handlers.add(ApiKeys.HEARTBEAT, 0, 4, HeartbeatRequestData.class, classic::heartbeat);
        handlers.add(ApiKeys.LEAVE_GROUP, 0, 5, LeaveGroupRequestData.class, classic::leave);
        GroupOffsetHandlers offsets = new GroupOffsetHandlers(apis.groupOffsets(), new TopicIds(apis.clusterId()));
        handlers.add(ApiKeys.OFFSET_COMMIT, 2, 10, OffsetCommitRequestData.class, offsets::commit);
        handlers.add(ApiKeys.TXN_OFFSET_COMMIT, 0, 6, TxnOffsetCommitRequestData.class, offsets::commitInTransaction);
        handlers.add(ApiKeys.OFFSET_FETCH, 1, 10, OffsetFetchRequestData.class, offsets::fetch);
        handlers.add(ApiKeys.OFFSET_DELETE, 0, 0, OffsetDeleteRequestData.class, offsets::delete);
        GroupAdminHandlers admin = new GroupAdminHandlers(apis);
        handlers.add(ApiKeys.FIND_COORDINATOR, 0, 6, FindCoordinatorRequestData.class, admin::findCoordinator);
        handlers.add(ApiKeys.DESCRIBE_GROUPS, 0, 6, DescribeGroupsRequestData.class, admin::describe);
        handlers.add(ApiKeys.LIST_GROUPS, 0, 5, ListGroupsRequestData.class, admin::list);
        handlers.add(ApiKeys.DELETE_GROUPS, 0, 3, DeleteGroupsRequestData.class, admin::delete);
    }
}
