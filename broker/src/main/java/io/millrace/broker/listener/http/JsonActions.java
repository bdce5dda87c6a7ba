package io.millrace.broker.listener.http;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import io.millrace.broker.api.Apis;
import io.millrace.broker.api.admin.AdminApi;
import io.millrace.broker.api.group.GroupApi;
import io.millrace.broker.api.request.ConnectionId;
import io.millrace.broker.api.request.RequestContext;
import io.millrace.broker.error.ApiError;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.ChangeVoterRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DeleteGroupRequest;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DrainBrokerRequest;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.RebalanceLeadersRequest;
import io.millrace.protocol.v1.RebalanceReplicasRequest;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.TransferLeaderRequest;
import io.millrace.protocol.v1.UndrainBrokerRequest;
import io.millrace.protocol.v1.UnregisterBrokerRequest;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;

/**
 * The administrative gRPC calls as JSON actions. They use the same messages and services, and therefore the same
 * validation. To add a call, register it in {@link #create} and document it in {@code openapi.yaml}.
 */
public final class JsonActions {
    private static final RequestContext NO_DEADLINE = RequestContext.anonymous(ConnectionId.UNKNOWN);

    private interface Action {
        CompletionStage<? extends Message> perform(String json);
    }

    private final Map<String, Action> actions = new TreeMap<>();

    private JsonActions() {}

    public static JsonActions create(Apis apis) {
        AdminApi admin = apis.admin();
        GroupApi groups = apis.groups();
        JsonActions actions = new JsonActions();
        actions.add("create-topic", CreateTopicRequest.getDefaultInstance(), admin::createTopic);
        actions.add("alter-topic", AlterTopicRequest.getDefaultInstance(), admin::alterTopic);
        actions.add("delete-topic", DeleteTopicRequest.getDefaultInstance(), admin::deleteTopic);
        actions.add("transfer-leader", TransferLeaderRequest.getDefaultInstance(), admin::transferLeader);
        actions.add("rebalance-leaders", RebalanceLeadersRequest.getDefaultInstance(), admin::rebalanceLeaders);
        actions.add("reassign-partitions", ReassignPartitionsRequest.getDefaultInstance(), admin::reassignPartitions);
        actions.add("rebalance-replicas", RebalanceReplicasRequest.getDefaultInstance(), admin::rebalanceReplicas);
        actions.add("drain-broker", DrainBrokerRequest.getDefaultInstance(), admin::drainBroker);
        actions.add("undrain-broker", UndrainBrokerRequest.getDefaultInstance(), admin::undrainBroker);
        actions.add("unregister-broker", UnregisterBrokerRequest.getDefaultInstance(), admin::unregisterBroker);
        actions.add("add-voter", ChangeVoterRequest.getDefaultInstance(), admin::addVoter);
        actions.add("remove-voter", ChangeVoterRequest.getDefaultInstance(), admin::removeVoter);
        actions.add("alter-broker-config", AlterBrokerConfigRequest.getDefaultInstance(), admin::alterBrokerConfig);
        actions.add("delete-group", DeleteGroupRequest.getDefaultInstance(), groups::deleteGroup);
        actions.add("reset-offsets", ResetOffsetsRequest.getDefaultInstance(), groups::resetOffsets);
        return actions;
    }

    public Set<String> names() {
        return Set.copyOf(actions.keySet());
    }

    /**
     * Performs an action. The stage may fail with an {@link io.millrace.broker.error.ApiException}.
     *
     * @param json the request
     * @return the fields of the response
     * @throws io.millrace.broker.error.ApiException if the request is invalid
     */
    public CompletionStage<Map<String, Object>> perform(String name, String json) {
        Action action = actions.get(name);
        if (action == null) {
            throw new IllegalArgumentException(name);
        }
        return action.perform(json).thenApply(ProtoJson::fields);
    }

    @SuppressWarnings("unchecked") // A message's builder builds the same message type.
    private <Q extends Message> void add(
            String name, Q empty, BiFunction<Q, RequestContext, ? extends CompletionStage<? extends Message>> call) {
        actions.put(name, json -> call.apply((Q) parse(empty.newBuilderForType(), json), NO_DEADLINE));
    }

    private static Message parse(Message.Builder builder, String json) {
        try {
            JsonFormat.parser().merge(json, builder);
            return builder.build();
        } catch (InvalidProtocolBufferException e) {
            // Strip the exception class name that the underlying JSON parser prepends.
            String problem = String.valueOf(e.getMessage()).replaceFirst("^([a-z]+\\.)+[A-Z]\\w*: ", "");
            throw new ApiError.InvalidRequest("body", problem).asException();
        }
    }
}
