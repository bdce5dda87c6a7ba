package io.millrace.broker.listener.http;

import static io.millrace.broker.listener.http.Transcoder.rpc;

import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.RouteServiceGrpc;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import io.millrace.protocol.v1.SchemaServiceGrpc;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.StandbyServiceGrpc;
import io.millrace.protocol.v1.TraceServiceGrpc;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.requests.Apis;
import io.millrace.requests.admin.AdminApi;
import io.millrace.requests.admin.ClusterAdminApi;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.security.SecurityApi;
import io.millrace.requests.share.QueueApis;
import io.millrace.requests.trace.TraceApi;
import java.util.List;
import java.util.function.Consumer;

/**
 * The binding of each RPC with an {@code http} option to its API method. The RPCs that carry records are in
 * {@link RecordEndpoints}.
 */
final class RpcEndpoints {
    private RpcEndpoints() {}

    static List<HttpEndpoint> endpoints(Apis apis) {
        AdminApi admin = apis.admin();
        ClusterAdminApi cluster = apis.clusterAdmin();
        QueueApis queues = apis.queues();
        SecurityApi security = apis.security();
        // The API authorizes every call. For a change of the cluster, these checks also come before the body is parsed.
        // Any other body names its resource, so it must be parsed first.
        Consumer<RequestContext> mayAlter = caller -> apis.access().require(caller, Operation.ALTER, Resource.CLUSTER);
        Consumer<RequestContext> mayConfigure =
                caller -> apis.access().require(caller, Operation.ALTER_CONFIGS, Resource.CLUSTER);
        return List.of(
                rpc(
                        AdminServiceGrpc.getDescribeFeaturesMethod(),
                        (request, caller) -> cluster.describeFeatures(caller)),
                rpc(AdminServiceGrpc.getCheckBrokerStopMethod(), apis.stopCheck()::checkBrokerStop),
                rpc(AdminServiceGrpc.getCreateTopicMethod(), admin::createTopic),
                rpc(AdminServiceGrpc.getRestoreTopicMethod(), admin::restoreTopic),
                rpc(AdminServiceGrpc.getDescribeTopicMethod(), admin::describeTopic),
                rpc(AdminServiceGrpc.getAlterTopicMethod(), admin::alterTopic),
                rpc(AdminServiceGrpc.getDeleteTopicMethod(), admin::deleteTopic),
                rpc(AdminServiceGrpc.getDeleteRecordsMethod(), admin::deleteRecords),
                rpc(AdminServiceGrpc.getTransferLeaderMethod(), cluster::transferLeader)
                        .guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getRebalanceLeadersMethod(), cluster::rebalanceLeaders)
                        .guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getReassignPartitionsMethod(), cluster::reassignPartitions)
                        .guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getRebalanceReplicasMethod(), cluster::rebalanceReplicas)
                        .guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getDrainBrokerMethod(), cluster::drainBroker)
                        .guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getUndrainBrokerMethod(), cluster::undrainBroker)
                        .guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getUnregisterBrokerMethod(), cluster::unregisterBroker)
                        .guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getDeclareBrokerLostMethod(), apis.recovery()::declareBrokerLost)
                        .guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getRecoverPartitionsMethod(), apis.recovery()::recoverPartitions)
                        .guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getAddVoterMethod(), cluster::addVoter).guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getRemoveVoterMethod(), cluster::removeVoter)
                        .guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getUpgradeFeaturesMethod(), cluster::upgradeFeatures)
                        .guardedBy(mayAlter),
                rpc(AdminServiceGrpc.getAlterBrokerConfigMethod(), cluster::alterBrokerConfig)
                        .guardedBy(mayConfigure),
                rpc(GroupServiceGrpc.getDeleteGroupMethod(), apis.groups()::deleteGroup),
                rpc(GroupServiceGrpc.getResetOffsetsMethod(), apis.groups()::resetOffsets),
                rpc(MessageServiceGrpc.getListOffsetsMethod(), apis.fetch()::listOffsets),
                rpc(QueueServiceGrpc.getListShareGroupsMethod(), queues.admin()::listShareGroups),
                rpc(QueueServiceGrpc.getDescribeShareGroupMethod(), (request, caller) -> queues.admin()
                        .describeShareGroup(
                                request.toBuilder().setIncludeOldestAge(true).build(), caller)),
                rpc(QueueServiceGrpc.getAlterShareGroupMethod(), queues.admin()::alterShareGroup),
                rpc(QueueServiceGrpc.getDeleteShareGroupMethod(), queues.admin()::deleteShareGroup),
                rpc(QueueServiceGrpc.getResetShareGroupMethod(), queues.offsets()::resetShareGroup),
                rpc(QueueServiceGrpc.getListDeadLettersMethod(), queues.deadLetters()::listDeadLetters),
                rpc(QueueServiceGrpc.getGetDeadLetterMethod(), queues.deadLetters()::getDeadLetter),
                rpc(QueueServiceGrpc.getRedriveDeadLettersMethod(), queues.deadLetters()::redriveDeadLetters),
                rpc(QueueServiceGrpc.getRedriveDeadLetterMethod(), queues.deadLetters()::redriveDeadLetter),
                rpc(QueueServiceGrpc.getPurgeDeadLettersMethod(), queues.deadLetters()::purgeDeadLetters),
                rpc(RouteServiceGrpc.getListRoutesMethod(), (request, caller) -> apis.routes()
                        .listRoutes(caller)),
                rpc(RouteServiceGrpc.getDescribeRouteMethod(), apis.routes()::describeRoute),
                rpc(RouteServiceGrpc.getCreateRouteMethod(), apis.routes()::createRoute),
                rpc(RouteServiceGrpc.getPauseRouteMethod(), apis.routes()::pauseRoute),
                rpc(RouteServiceGrpc.getResumeRouteMethod(), apis.routes()::resumeRoute),
                rpc(RouteServiceGrpc.getDeleteRouteMethod(), apis.routes()::deleteRoute),
                rpc(SchedulerServiceGrpc.getListScheduledMessagesMethod(), apis.scheduler()::listScheduledMessages),
                rpc(SchedulerServiceGrpc.getDescribeScheduledMessageMethod(), (request, caller) -> apis.scheduler()
                        .describe(request.getId(), caller)),
                rpc(SchedulerServiceGrpc.getCancelScheduledMessageMethod(), apis.scheduler()::cancelScheduledMessage),
                rpc(SchemaServiceGrpc.getGetSchemaMethod(), apis.schemas()::getSchema),
                rpc(SchemaServiceGrpc.getGetSubjectVersionMethod(), apis.schemas()::getSubjectVersion),
                rpc(SchemaServiceGrpc.getListSubjectVersionsMethod(), apis.schemas()::listSubjectVersions),
                rpc(SchemaServiceGrpc.getGetSchemaConfigMethod(), apis.schemas()::getSchemaConfig),
                rpc(SecurityServiceGrpc.getGetIdentityMethod(), security::getIdentity),
                rpc(SecurityServiceGrpc.getListUsersMethod(), security::listUsers),
                rpc(SecurityServiceGrpc.getListAclsMethod(), security::listAcls),
                rpc(SecurityServiceGrpc.getListQuotasMethod(), security::listQuotas),
                rpc(SecurityServiceGrpc.getListUsageMethod(), apis.usage()::listUsage),
                rpc(SecurityServiceGrpc.getCreateUserMethod(), security::createUser)
                        .guardedBy(mayAlter),
                rpc(SecurityServiceGrpc.getAlterUserMethod(), security::alterUser)
                        .guardedBy(mayAlter),
                rpc(SecurityServiceGrpc.getDeleteUserMethod(), security::deleteUser)
                        .guardedBy(mayAlter),
                rpc(SecurityServiceGrpc.getCreateAclsMethod(), security::createAcls)
                        .guardedBy(mayAlter),
                rpc(SecurityServiceGrpc.getDeleteAclsMethod(), security::deleteAcls)
                        .guardedBy(mayAlter),
                rpc(SecurityServiceGrpc.getCheckAclMethod(), security::checkAcl),
                rpc(SecurityServiceGrpc.getAlterQuotaMethod(), security::alterQuota)
                        .guardedBy(mayConfigure),
                rpc(StandbyServiceGrpc.getDescribeStandbyMethod(), apis.standby()::describeStandby),
                rpc(TraceServiceGrpc.getListShareMessagesMethod(), (request, caller) -> apis.traces()
                        .listShareMessages(
                                request.toBuilder()
                                        .setLimit(TraceApi.MESSAGES_MAX)
                                        .build(),
                                caller)),
                rpc(TraceServiceGrpc.getTraceMessageMethod(), apis.traces()::traceMessage),
                rpc(TransactionServiceGrpc.getListTransactionsMethod(), apis.transactions()::listTransactions),
                rpc(TransactionServiceGrpc.getDescribeTransactionMethod(), apis.transactions()::describeTransaction),
                rpc(
                        TransactionServiceGrpc.getForceAbortTransactionMethod(),
                        apis.transactions()::forceAbortTransaction));
    }
}
