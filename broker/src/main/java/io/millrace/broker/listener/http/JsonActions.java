package io.millrace.broker.listener.http;

import com.google.protobuf.Message;
import io.millrace.api.Apis;
import io.millrace.api.admin.AdminApi;
import io.millrace.api.admin.ClusterAdminApi;
import io.millrace.api.group.GroupApi;
import io.millrace.api.request.AccessControl;
import io.millrace.api.request.RequestContext;
import io.millrace.api.security.SecurityApi;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.AlterQuotaRequest;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.AlterUserRequest;
import io.millrace.protocol.v1.CancelScheduledMessageRequest;
import io.millrace.protocol.v1.ChangeVoterRequest;
import io.millrace.protocol.v1.CheckAclRequest;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.CreateRouteRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.CreateUserRequest;
import io.millrace.protocol.v1.DeleteAclsRequest;
import io.millrace.protocol.v1.DeleteGroupRequest;
import io.millrace.protocol.v1.DeleteRecordsRequest;
import io.millrace.protocol.v1.DeleteShareGroupRequest;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DeleteUserRequest;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.DrainBrokerRequest;
import io.millrace.protocol.v1.ForceAbortTransactionRequest;
import io.millrace.protocol.v1.GetDeadLetterRequest;
import io.millrace.protocol.v1.ListDeadLettersRequest;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.PurgeDeadLettersRequest;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.RebalanceLeadersRequest;
import io.millrace.protocol.v1.RebalanceReplicasRequest;
import io.millrace.protocol.v1.RedriveDeadLetterRequest;
import io.millrace.protocol.v1.RedriveDeadLettersRequest;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.RouteRequest;
import io.millrace.protocol.v1.TraceMessageRequest;
import io.millrace.protocol.v1.TransferLeaderRequest;
import io.millrace.protocol.v1.UndrainBrokerRequest;
import io.millrace.protocol.v1.UnregisterBrokerRequest;
import io.millrace.protocol.v1.UpgradeFeaturesRequest;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;

/**
 * The administrative operations as JSON actions. They use the same messages as gRPC, and therefore the same
 * validation. To add a call, register it in {@link #create} and document it in {@code openapi.yaml}.
 */
final class JsonActions {
    private interface Action {
        CompletionStage<? extends Message> perform(String json, RequestContext caller);
    }

    private final Map<String, Action> actions = new TreeMap<>();

    private final AccessControl access;

    private JsonActions(AccessControl access) {
        this.access = access;
    }

    static JsonActions create(Apis apis) {
        AdminApi admin = apis.admin();
        ClusterAdminApi cluster = apis.clusterAdmin();
        GroupApi groups = apis.groups();
        SecurityApi security = apis.security();
        JsonActions actions = new JsonActions(apis.access());
        actions.add("create-topic", CreateTopicRequest.getDefaultInstance(), admin::createTopic);
        actions.add("describe-topic", DescribeTopicRequest.getDefaultInstance(), admin::describeTopic);
        actions.add("list-offsets", ListOffsetsRequest.getDefaultInstance(), apis.fetch()::listOffsets);
        actions.add("alter-topic", AlterTopicRequest.getDefaultInstance(), admin::alterTopic);
        actions.add("delete-topic", DeleteTopicRequest.getDefaultInstance(), admin::deleteTopic);
        actions.add("delete-records", DeleteRecordsRequest.getDefaultInstance(), admin::deleteRecords);
        actions.addForCluster(
                "transfer-leader",
                Operation.ALTER,
                TransferLeaderRequest.getDefaultInstance(),
                cluster::transferLeader);
        actions.addForCluster(
                "rebalance-leaders",
                Operation.ALTER,
                RebalanceLeadersRequest.getDefaultInstance(),
                cluster::rebalanceLeaders);
        actions.addForCluster(
                "reassign-partitions",
                Operation.ALTER,
                ReassignPartitionsRequest.getDefaultInstance(),
                cluster::reassignPartitions);
        actions.addForCluster(
                "rebalance-replicas",
                Operation.ALTER,
                RebalanceReplicasRequest.getDefaultInstance(),
                cluster::rebalanceReplicas);
        actions.addForCluster(
                "drain-broker", Operation.ALTER, DrainBrokerRequest.getDefaultInstance(), cluster::drainBroker);
        actions.addForCluster(
                "undrain-broker", Operation.ALTER, UndrainBrokerRequest.getDefaultInstance(), cluster::undrainBroker);
        actions.addForCluster(
                "unregister-broker",
                Operation.ALTER,
                UnregisterBrokerRequest.getDefaultInstance(),
                cluster::unregisterBroker);
        actions.addForCluster("add-voter", Operation.ALTER, ChangeVoterRequest.getDefaultInstance(), cluster::addVoter);
        actions.addForCluster(
                "remove-voter", Operation.ALTER, ChangeVoterRequest.getDefaultInstance(), cluster::removeVoter);
        actions.addForCluster(
                "upgrade-features",
                Operation.ALTER,
                UpgradeFeaturesRequest.getDefaultInstance(),
                cluster::upgradeFeatures);
        actions.addForCluster(
                "alter-broker-config",
                Operation.ALTER_CONFIGS,
                AlterBrokerConfigRequest.getDefaultInstance(),
                cluster::alterBrokerConfig);
        actions.add(
                "cancel-scheduled",
                CancelScheduledMessageRequest.getDefaultInstance(),
                apis.scheduler()::cancelScheduledMessage);
        actions.add("create-route", CreateRouteRequest.getDefaultInstance(), apis.routes()::createRoute);
        actions.add("pause-route", RouteRequest.getDefaultInstance(), apis.routes()::pauseRoute);
        actions.add("resume-route", RouteRequest.getDefaultInstance(), apis.routes()::resumeRoute);
        actions.add("delete-route", RouteRequest.getDefaultInstance(), apis.routes()::deleteRoute);
        actions.add(
                "alter-share-group",
                AlterShareGroupRequest.getDefaultInstance(),
                apis.queues().admin()::alterShareGroup);
        actions.add(
                "delete-share-group",
                DeleteShareGroupRequest.getDefaultInstance(),
                apis.queues().admin()::deleteShareGroup);
        actions.add(
                "reset-share-group",
                ResetOffsetsRequest.getDefaultInstance(),
                apis.queues().offsets()::resetShareGroup);
        actions.add(
                "list-dead-letters",
                ListDeadLettersRequest.getDefaultInstance(),
                apis.queues().deadLetters()::listDeadLetters);
        actions.add(
                "get-dead-letter",
                GetDeadLetterRequest.getDefaultInstance(),
                apis.queues().deadLetters()::getDeadLetter);
        actions.add(
                "redrive-dead-letters",
                RedriveDeadLettersRequest.getDefaultInstance(),
                apis.queues().deadLetters()::redriveDeadLetters);
        actions.add(
                "redrive-dead-letter",
                RedriveDeadLetterRequest.getDefaultInstance(),
                apis.queues().deadLetters()::redriveDeadLetter);
        actions.add(
                "purge-dead-letters",
                PurgeDeadLettersRequest.getDefaultInstance(),
                apis.queues().deadLetters()::purgeDeadLetters);
        actions.add("trace-message", TraceMessageRequest.getDefaultInstance(), apis.traces()::traceMessage);
        actions.add("delete-group", DeleteGroupRequest.getDefaultInstance(), groups::deleteGroup);
        actions.add("reset-offsets", ResetOffsetsRequest.getDefaultInstance(), groups::resetOffsets);
        actions.add(
                "abort-transaction",
                ForceAbortTransactionRequest.getDefaultInstance(),
                apis.transactions()::forceAbortTransaction);
        actions.addForCluster(
                "create-user", Operation.ALTER, CreateUserRequest.getDefaultInstance(), security::createUser);
        actions.addForCluster(
                "alter-user", Operation.ALTER, AlterUserRequest.getDefaultInstance(), security::alterUser);
        actions.addForCluster(
                "delete-user", Operation.ALTER, DeleteUserRequest.getDefaultInstance(), security::deleteUser);
        actions.addForCluster(
                "create-acls", Operation.ALTER, CreateAclsRequest.getDefaultInstance(), security::createAcls);
        actions.addForCluster(
                "delete-acls", Operation.ALTER, DeleteAclsRequest.getDefaultInstance(), security::deleteAcls);
        actions.add("check-acl", CheckAclRequest.getDefaultInstance(), security::checkAcl);
        actions.addForCluster(
                "alter-quota", Operation.ALTER_CONFIGS, AlterQuotaRequest.getDefaultInstance(), security::alterQuota);
        return actions;
    }

    Set<String> names() {
        return Set.copyOf(actions.keySet());
    }

    /**
     * Performs an action. The stage may fail with an {@link io.millrace.node.error.ApiException}.
     *
     * @param json the request
     * @return the fields of the response
     * @throws io.millrace.node.error.ApiException if the request is invalid
     */
    CompletionStage<Map<String, Object>> perform(String name, String json, RequestContext caller) {
        Action action = actions.get(name);
        if (action == null) {
            throw new IllegalArgumentException(name);
        }
        return action.perform(json, caller).thenApply(ProtoJson::fields);
    }

    /** Adds an action on the cluster. The body is parsed only for a caller that has the right. */
    private <Q extends Message> void addForCluster(
            String name,
            Operation required,
            Q empty,
            BiFunction<Q, RequestContext, ? extends CompletionStage<? extends Message>> call) {
        actions.put(name, (json, caller) -> {
            access.require(caller, required, Resource.CLUSTER);
            return call.apply(ProtoJson.parse(empty, json), caller);
        });
    }

    /** Adds an action whose body names the resource, so that it must be parsed before the operation authorizes it. */
    private <Q extends Message> void add(
            String name, Q empty, BiFunction<Q, RequestContext, ? extends CompletionStage<? extends Message>> call) {
        actions.put(name, (json, caller) -> call.apply(ProtoJson.parse(empty, json), caller));
    }
}
