package io.millrace.broker.listener.kafka.group;

import static io.millrace.broker.listener.kafka.group.GroupCalls.code;
import static io.millrace.broker.listener.kafka.request.KafkaCalls.call;
import static io.millrace.broker.listener.kafka.request.KafkaCalls.each;

import com.google.protobuf.ByteString;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicGroupMetadata.Phase;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.DeleteGroupRequest;
import io.millrace.protocol.v1.DescribeGroupRequest;
import io.millrace.requests.Apis;
import io.millrace.requests.group.ClassicGroupApi;
import io.millrace.requests.group.GroupRequestValidator;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.message.DeleteGroupsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteGroupsResponseData;
import io.millrace.shaded.kafka.common.message.DeleteGroupsResponseData.DeletableGroupResult;
import io.millrace.shaded.kafka.common.message.DeleteGroupsResponseData.DeletableGroupResultCollection;
import io.millrace.shaded.kafka.common.message.DescribeGroupsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeGroupsResponseData;
import io.millrace.shaded.kafka.common.message.DescribeGroupsResponseData.DescribedGroup;
import io.millrace.shaded.kafka.common.message.DescribeGroupsResponseData.DescribedGroupMember;
import io.millrace.shaded.kafka.common.message.FindCoordinatorRequestData;
import io.millrace.shaded.kafka.common.message.FindCoordinatorResponseData;
import io.millrace.shaded.kafka.common.message.FindCoordinatorResponseData.Coordinator;
import io.millrace.shaded.kafka.common.message.ListGroupsRequestData;
import io.millrace.shaded.kafka.common.message.ListGroupsResponseData;
import io.millrace.shaded.kafka.common.message.ListGroupsResponseData.ListedGroup;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The handlers of FindCoordinator, DescribeGroups, ListGroups and DeleteGroups. */
final class GroupAdminHandlers {
    private static final byte GROUP_KEY_TYPE = 0;
    private static final byte TRANSACTION_KEY_TYPE = 1;
    private static final String SHARE_TYPE = "share";

    /** From this version, FindCoordinator has a list of keys (KIP-699). */
    private static final int FIND_BATCH_VERSION = 4;

    /** Before this version, an unknown group is described as "Dead", without an error (KIP-1043). */
    private static final int DESCRIBE_NOT_FOUND_VERSION = 6;

    private final Apis apis;

    GroupAdminHandlers(Apis apis) {
        this.apis = apis;
    }

    CompletionStage<FindCoordinatorResponseData> findCoordinator(
            FindCoordinatorRequestData data, KafkaRequest request) {
        if (request.version() >= FIND_BATCH_VERSION) {
            return each(
                            request,
                            data.coordinatorKeys().stream().distinct(),
                            (key, caller) -> find(data.keyType(), key, caller, request))
                    .thenApply(new FindCoordinatorResponseData()::setCoordinators);
        }
        return find(data.keyType(), data.key(), request.context(), request)
                .thenApply(found -> new FindCoordinatorResponseData()
                        .setErrorCode(found.errorCode())
                        .setErrorMessage(found.errorMessage())
                        .setNodeId(found.nodeId())
                        .setHost(found.host())
                        .setPort(found.port()));
    }

    private CompletionStage<Coordinator> find(byte keyType, String key, RequestContext caller, KafkaRequest request) {
        Coordinator result =
                new Coordinator().setKey(key).setNodeId(-1).setPort(-1).setErrorMessage(null);
        if (keyType != GROUP_KEY_TYPE && keyType != TRANSACTION_KEY_TYPE) {
            return CompletableFuture.completedFuture(result.setErrorCode(Errors.INVALID_REQUEST.code())
                    .setErrorMessage(request.entryMessage(() -> "The key type must be 0 or 1.")));
        }
        return call(
                request,
                () -> keyType == GROUP_KEY_TYPE
                        ? apis.classicGroups().findCoordinator(key, caller)
                        : apis.transactions().coordinatorOf(key, caller),
                found -> result.setNodeId(found.broker()).setHost(found.host()).setPort(found.port()),
                error -> result.setErrorMessage(request.entryMessage(() -> KafkaErrors.message(error)))
                        .setErrorCode(
                                code(error) == Errors.NOT_COORDINATOR.code()
                                        ? Errors.COORDINATOR_NOT_AVAILABLE.code()
                                        : code(error)));
    }

    CompletionStage<DescribeGroupsResponseData> describe(DescribeGroupsRequestData data, KafkaRequest request) {
        return each(
                        request,
                        data.groups().stream().distinct(),
                        (group, caller) -> call(
                                request,
                                () -> apis.classicGroups().describe(group, caller),
                                found -> data.includeAuthorizedOperations()
                                        ? described(group, found)
                                                .setAuthorizedOperations(
                                                        GroupCalls.authorizedOperations(apis.access(), group, request))
                                        : described(group, found),
                                error -> notDescribed(group, error, request)))
                .thenApply(new DescribeGroupsResponseData()::setGroups);
    }

    /** As in Kafka, only a stable group shows its protocol and subscriptions. */
    private static DescribedGroup described(String name, ClassicGroupMetadata group) {
        boolean stable = group.getPhase() == Phase.STABLE;
        DescribedGroup result = new DescribedGroup()
                .setGroupId(name)
                .setGroupState(stateName(group.getPhase()))
                .setProtocolType(group.getProtocolType())
                .setProtocolData(stable ? group.getProtocol() : "");
        for (ClassicMember member : group.getMembersList()) {
            DescribedGroupMember described = new DescribedGroupMember()
                    .setMemberId(member.getId())
                    .setGroupInstanceId(GroupCalls.orNull(member.getInstanceId()))
                    .setClientId(member.getClientId())
                    .setClientHost(member.getClientHost())
                    .setMemberAssignment(member.getAssignment().toByteArray());
            if (stable) {
                described.setMemberMetadata(ClassicMessages.metadataOf(member, group.getProtocol())
                        .orElse(ByteString.EMPTY)
                        .toByteArray());
            }
            result.members().add(described);
        }
        return result;
    }

    private static DescribedGroup notDescribed(String group, ApiError error, KafkaRequest request) {
        DescribedGroup result = new DescribedGroup().setGroupId(group).setGroupState("Dead");
        if (request.version() >= DESCRIBE_NOT_FOUND_VERSION) {
            return result.setErrorCode(code(error))
                    .setErrorMessage(request.entryMessage(() -> KafkaErrors.message(error)));
        }
        return error instanceof GroupError.UnknownGroup ? result : result.setErrorCode(code(error));
    }

    CompletionStage<ListGroupsResponseData> list(ListGroupsRequestData data, KafkaRequest request) {
        Predicate<String> states = filter(data.statesFilter());
        Predicate<String> types = filter(data.typesFilter());
        ListGroupsResponseData response = new ListGroupsResponseData();
        return call(
                request,
                () -> apis.classicGroups()
                        .listLocal(request.context())
                        .thenCombine(
                                listShareGroups(data, request.context()),
                                (local, shared) ->
                                        Stream.concat(local.stream().map(GroupAdminHandlers::listed), shared)),
                groups -> response.setGroups(
                        groups.filter(group -> states.test(group.groupState()) && types.test(group.groupType()))
                                .toList()),
                // Clients send this request to each broker, and retry it only after this error.
                error -> response.setErrorCode(
                        code(error) == Errors.NOT_COORDINATOR.code()
                                ? Errors.COORDINATOR_LOAD_IN_PROGRESS.code()
                                : code(error)));
    }

    private CompletionStage<Stream<ListedGroup>> listShareGroups(ListGroupsRequestData data, RequestContext caller) {
        if (!filter(data.typesFilter()).test(SHARE_TYPE)) {
            return CompletableFuture.completedFuture(Stream.empty());
        }
        return apis.queues()
                .admin()
                .forKafka()
                .listLocal(caller)
                .thenApply(all -> all.entrySet().stream()
                        .map(group -> new ListedGroup()
                                .setGroupId(group.getKey())
                                .setProtocolType(SHARE_TYPE)
                                .setGroupType(SHARE_TYPE)
                                .setGroupState(GroupCalls.shareGroupState(group.getValue()))));
    }

    private static Predicate<String> filter(List<String> accepted) {
        Set<String> names = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
        accepted.forEach(name -> names.add(name.strip()));
        return name -> names.isEmpty() || names.contains(name);
    }

    /** Native groups have the type {@code consumer}, because the coordinator assigns their partitions. */
    private static ListedGroup listed(ClassicGroupApi.GroupOverview group) {
        String state = switch (group.state()) {
            case EMPTY -> "Empty";
            case REBALANCING -> "Reconciling";
            case STABLE -> "Stable";
        };
        return new ListedGroup()
                .setGroupId(group.group())
                .setProtocolType(group.protocolType())
                .setGroupType(group.phase().isPresent() ? "classic" : "consumer")
                .setGroupState(group.phase().map(GroupAdminHandlers::stateName).orElse(state));
    }

    private static String stateName(Phase phase) {
        return switch (phase) {
            case EMPTY -> "Empty";
            case PREPARING_REBALANCE -> "PreparingRebalance";
            case COMPLETING_REBALANCE -> "CompletingRebalance";
            case STABLE -> "Stable";
            case UNRECOGNIZED -> "Unknown";
        };
    }

    /** Deletes a consumer group or a share group. The request names no type, so it fails if both exist. */
    private CompletionStage<Void> deleteGroup(String group, RequestContext caller) {
        // Authorize before the lookups, whose errors would reveal which groups exist.
        apis.access().require(caller, Operation.DELETE, Resource.group(group));
        var delete = DeleteGroupRequest.newBuilder().setGroup(group).build();
        CompletionStage<Boolean> shared = GroupRequestValidator.hasNameLength(group)
                ? exists(apis.queues().admin().forKafka().describe(group, caller))
                : CompletableFuture.completedFuture(false);
        return shared.thenCompose(isShareGroup -> isShareGroup
                ? deleteShareGroup(group, caller)
                : apis.groups().deleteGroup(delete, caller).thenAccept(done -> {}));
    }

    private CompletionStage<Void> deleteShareGroup(String group, RequestContext caller) {
        var describe = DescribeGroupRequest.newBuilder().setGroup(group).build();
        return exists(apis.groups().describeGroup(describe, caller)).thenCompose(isAmbiguous -> {
            if (isAmbiguous) {
                throw new RequestError.InvalidRequest("group", "names both a consumer group and a share group")
                        .asException();
            }
            return apis.queues().admin().forKafka().delete(group, caller);
        });
    }

    private static CompletionStage<Boolean> exists(CompletionStage<?> description) {
        return description
                .thenApply(found -> true)
                .exceptionallyCompose(thrown -> KafkaErrors.isUnknownGroup(thrown)
                        ? CompletableFuture.completedFuture(false)
                        : CompletableFuture.failedFuture(thrown));
    }

    CompletionStage<DeleteGroupsResponseData> delete(DeleteGroupsRequestData data, KafkaRequest request) {
        return each(request, data.groupsNames().stream().distinct(), (group, caller) -> {
                    DeletableGroupResult result = new DeletableGroupResult().setGroupId(group);
                    return call(
                            request,
                            () -> deleteGroup(group, caller),
                            done -> result,
                            error -> result.setErrorMessage(request.entryMessage(() -> KafkaErrors.message(error)))
                                    .setErrorCode(code(error)));
                })
                .thenApply(results -> new DeleteGroupsResponseData()
                        .setResults(new DeletableGroupResultCollection(results.iterator())));
    }
}
