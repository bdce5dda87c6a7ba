package io.millrace.broker.listener.rpc;

import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.BackupServiceGrpc;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.InspectionServiceGrpc;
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
import io.millrace.requests.request.RequestContext;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;

/**
 * The table that binds each RPC to its handler. The gRPC services, the HTTP endpoints and the OpenAPI document are all
 * derived from it. The compiler checks both message types of each line.
 *
 * <p>The RPCs that carry records are not here, because each listener accounts for their memory in its own way. They are
 * in {@code RecordRpcs} for gRPC, and in {@code RecordEndpoints} for HTTP.
 */
public final class RpcTable {
    /** The full names of all services. */
    public static final List<String> SERVICES = List.of(
            AdminServiceGrpc.SERVICE_NAME,
            BackupServiceGrpc.SERVICE_NAME,
            ClusterServiceGrpc.SERVICE_NAME,
            GroupServiceGrpc.SERVICE_NAME,
            InspectionServiceGrpc.SERVICE_NAME,
            MessageServiceGrpc.SERVICE_NAME,
            QueueServiceGrpc.SERVICE_NAME,
            RouteServiceGrpc.SERVICE_NAME,
            SchedulerServiceGrpc.SERVICE_NAME,
            SchemaServiceGrpc.SERVICE_NAME,
            SecurityServiceGrpc.SERVICE_NAME,
            StandbyServiceGrpc.SERVICE_NAME,
            TraceServiceGrpc.SERVICE_NAME,
            TransactionServiceGrpc.SERVICE_NAME);

    private RpcTable() {}

    /**
     * Returns the bindings of one service. That loads the classes of its messages. The gRPC listener therefore calls it
     * on the first use of a service, and HTTP calls it for all services on the first request that is not a probe.
     *
     * @param service one of {@link #SERVICES}
     */
    public static List<RpcBinding<?, ?>> of(String service, Apis apis) {
        return switch (service) {
            case AdminServiceGrpc.SERVICE_NAME -> adminService(apis);
            case BackupServiceGrpc.SERVICE_NAME -> backupService(apis);
            case ClusterServiceGrpc.SERVICE_NAME -> clusterService(apis);
            case GroupServiceGrpc.SERVICE_NAME -> groupService(apis);
            case InspectionServiceGrpc.SERVICE_NAME -> inspectionService(apis);
            case MessageServiceGrpc.SERVICE_NAME -> messageService(apis);
            case QueueServiceGrpc.SERVICE_NAME -> queueService(apis);
            case RouteServiceGrpc.SERVICE_NAME -> routeService(apis);
            case SchedulerServiceGrpc.SERVICE_NAME -> schedulerService(apis);
            case SchemaServiceGrpc.SERVICE_NAME -> schemaService(apis);
            case SecurityServiceGrpc.SERVICE_NAME -> securityService(apis);
            case StandbyServiceGrpc.SERVICE_NAME -> standbyService(apis);
            case TraceServiceGrpc.SERVICE_NAME -> traceService(apis);
            case TransactionServiceGrpc.SERVICE_NAME -> transactionService(apis);
            default -> throw new IllegalArgumentException("unknown service " + service);
        };
    }

    private static List<RpcBinding<?, ?>> adminService(Apis apis) {
        return List.of(
                bind(AdminServiceGrpc.getCreateTopicMethod(), apis.admin()::createTopic),
                bind(AdminServiceGrpc.getRestoreTopicMethod(), apis.admin()::restoreTopic),
                bind(AdminServiceGrpc.getAlterTopicMethod(), apis.admin()::alterTopic),
                bind(AdminServiceGrpc.getDeleteTopicMethod(), apis.admin()::deleteTopic),
                bind(AdminServiceGrpc.getDeleteRecordsMethod(), apis.admin()::deleteRecords),
                bind(AdminServiceGrpc.getListTopicsMethod(), apis.admin()::listTopics),
                bind(AdminServiceGrpc.getDescribeTopicMethod(), apis.admin()::describeTopic),
                bind(AdminServiceGrpc.getReassignPartitionsMethod(), apis.clusterAdmin()::reassignPartitions),
                bind(AdminServiceGrpc.getRebalanceReplicasMethod(), apis.clusterAdmin()::rebalanceReplicas),
                bind(AdminServiceGrpc.getListReassignmentsMethod(), apis.clusterAdmin()::listReassignments),
                bind(AdminServiceGrpc.getDrainBrokerMethod(), apis.clusterAdmin()::drainBroker),
                bind(AdminServiceGrpc.getUndrainBrokerMethod(), apis.clusterAdmin()::undrainBroker),
                bind(AdminServiceGrpc.getUnregisterBrokerMethod(), apis.clusterAdmin()::unregisterBroker),
                bind(AdminServiceGrpc.getAlterBrokerConfigMethod(), apis.clusterAdmin()::alterBrokerConfig),
                bind(AdminServiceGrpc.getDescribeBrokerConfigMethod(), apis.inspection()::describeBrokerConfig),
                bind(AdminServiceGrpc.getCheckBrokerStopMethod(), apis.stopCheck()::checkBrokerStop),
                bind(AdminServiceGrpc.getListBrokersMethod(), apis.clusterAdmin()::listBrokers),
                bind(AdminServiceGrpc.getDescribeFeaturesMethod(), apis.clusterAdmin()::describeFeatures),
                bind(AdminServiceGrpc.getUpgradeFeaturesMethod(), apis.clusterAdmin()::upgradeFeatures),
                bind(AdminServiceGrpc.getListVotersMethod(), apis.clusterAdmin()::listVoters),
                bind(AdminServiceGrpc.getAddVoterMethod(), apis.clusterAdmin()::addVoter),
                bind(AdminServiceGrpc.getRemoveVoterMethod(), apis.clusterAdmin()::removeVoter),
                bind(AdminServiceGrpc.getTransferLeaderMethod(), apis.clusterAdmin()::transferLeader),
                bind(AdminServiceGrpc.getRebalanceLeadersMethod(), apis.clusterAdmin()::rebalanceLeaders),
                bind(AdminServiceGrpc.getListStalledWritesMethod(), apis.stalledWrites()::list),
                bind(AdminServiceGrpc.getSkipStalledWriteMethod(), apis.stalledWrites()::skip),
                bind(AdminServiceGrpc.getDeclareBrokerLostMethod(), apis.recovery()::declareBrokerLost),
                bind(AdminServiceGrpc.getRecoverPartitionsMethod(), apis.recovery()::recoverPartitions));
    }

    private static List<RpcBinding<?, ?>> backupService(Apis apis) {
        return List.of(
                bind(
                        BackupServiceGrpc.getImportShareGroupMethod(),
                        apis.queues().backups()::importShareGroup),
                bind(BackupServiceGrpc.getImportRouteMethod(), apis.routes()::importRoute),
                bind(BackupServiceGrpc.getImportUserMethod(), apis.security()::importUser),
                bind(BackupServiceGrpc.getImportScheduledMessagesMethod(), apis.scheduler()::importScheduledMessages),
                bind(BackupServiceGrpc.getTakeCheckpointMethod(), apis.stateCopies()::takeCheckpoint),
                bind(BackupServiceGrpc.getImportOffsetGapsMethod(), apis.stateCopies()::importOffsetGaps),
                bind(BackupServiceGrpc.getImportGroupTimeoutsMethod(), apis.stateCopies()::importGroupTimeouts),
                bind(BackupServiceGrpc.getReadStateMethod(), apis.stateCopies()::readState),
                bind(BackupServiceGrpc.getWriteStateMethod(), apis.stateCopies()::writeState));
    }

    private static List<RpcBinding<?, ?>> clusterService(Apis apis) {
        return List.of(
                bind(ClusterServiceGrpc.getGetMetadataMethod(), apis.cluster()::getMetadata),
                bind(ClusterServiceGrpc.getGetHealthMethod(), apis.cluster()::getHealth));
    }

    private static List<RpcBinding<?, ?>> groupService(Apis apis) {
        return List.of(
                bind(GroupServiceGrpc.getHeartbeatMethod(), apis.groups()::heartbeat),
                bind(GroupServiceGrpc.getLeaveGroupMethod(), apis.groups()::leaveGroup),
                bind(GroupServiceGrpc.getCommitOffsetsMethod(), apis.groups()::commitOffsets),
                bind(GroupServiceGrpc.getFetchOffsetsMethod(), apis.groups()::fetchOffsets),
                bind(GroupServiceGrpc.getResetOffsetsMethod(), apis.groups()::resetOffsets),
                bind(GroupServiceGrpc.getListGroupsMethod(), apis.groups()::listGroups),
                bind(GroupServiceGrpc.getDescribeGroupMethod(), apis.groups()::describeGroup),
                bind(GroupServiceGrpc.getDeleteGroupMethod(), apis.groups()::deleteGroup));
    }

    private static List<RpcBinding<?, ?>> inspectionService(Apis apis) {
        return List.of(
                bind(InspectionServiceGrpc.getGetClusterStatusMethod(), apis.inspection()::getClusterStatus),
                bind(InspectionServiceGrpc.getGetTrafficHistoryMethod(), apis.inspection()::getTrafficHistory),
                bind(InspectionServiceGrpc.getDescribeControllerMethod(), apis.inspection()::describeController),
                bind(InspectionServiceGrpc.getDescribeMetadataGroupMethod(), apis.inspection()::describeMetadataGroup),
                bind(InspectionServiceGrpc.getDescribePartitionMethod(), apis.inspection()::describePartition),
                bind(InspectionServiceGrpc.getDescribeTopicSettingsMethod(), apis.inspection()::describeTopicSettings),
                bind(InspectionServiceGrpc.getDescribeTopicDiskMethod(), apis.inspection()::describeTopicDisk),
                bind(InspectionServiceGrpc.getDescribeBrokerDiskMethod(), apis.inspection()::describeBrokerDisk),
                bind(InspectionServiceGrpc.getListBrokerTopicsMethod(), apis.inspection()::listBrokerTopics),
                bind(InspectionServiceGrpc.getListShardRegionsMethod(), apis.inspection()::listShardRegions),
                bind(InspectionServiceGrpc.getDescribeShardRegionMethod(), apis.inspection()::describeShardRegion));
    }

    private static List<RpcBinding<?, ?>> messageService(Apis apis) {
        return List.of(
                bind(MessageServiceGrpc.getInitProducerMethod(), apis.producerIds()::initProducer),
                bind(MessageServiceGrpc.getListOffsetsMethod(), apis.fetch()::listOffsets));
    }

    private static List<RpcBinding<?, ?>> queueService(Apis apis) {
        return List.of(
                bind(QueueServiceGrpc.getListShareGroupsMethod(), apis.queues().admin()::listShareGroups),
                bind(
                        QueueServiceGrpc.getDescribeShareGroupMethod(),
                        apis.queues().admin()::describeShareGroup),
                bind(QueueServiceGrpc.getAlterShareGroupMethod(), apis.queues().admin()::alterShareGroup),
                bind(QueueServiceGrpc.getDeleteShareGroupMethod(), apis.queues().admin()::deleteShareGroup),
                bind(QueueServiceGrpc.getListDeadLettersMethod(), apis.queues().deadLetters()::listDeadLetters),
                bind(QueueServiceGrpc.getGetDeadLetterMethod(), apis.queues().deadLetters()::getDeadLetter),
                bind(
                        QueueServiceGrpc.getRedriveDeadLettersMethod(),
                        apis.queues().deadLetters()::redriveDeadLetters),
                bind(QueueServiceGrpc.getPurgeShareGroupMethod(), apis.queues().offsets()::purgeShareGroup),
                bind(QueueServiceGrpc.getPurgeDeadLettersMethod(), apis.queues().deadLetters()::purgeDeadLetters),
                bind(
                        QueueServiceGrpc.getRedriveDeadLetterMethod(),
                        apis.queues().deadLetters()::redriveDeadLetter),
                bind(
                        QueueServiceGrpc.getListDeadLetterTasksMethod(),
                        apis.queues().deadLetterTasks()::listTasks),
                bind(
                        QueueServiceGrpc.getCancelDeadLetterTaskMethod(),
                        apis.queues().deadLetterTasks()::cancelTask),
                bind(QueueServiceGrpc.getResetShareGroupMethod(), apis.queues().offsets()::resetShareGroup));
    }

    private static List<RpcBinding<?, ?>> routeService(Apis apis) {
        return List.of(
                bind(RouteServiceGrpc.getCreateRouteMethod(), apis.routes()::createRoute),
                bind(RouteServiceGrpc.getListRoutesMethod(), apis.routes()::listRoutes),
                bind(RouteServiceGrpc.getDescribeRouteMethod(), apis.routes()::describeRoute),
                bind(RouteServiceGrpc.getPauseRouteMethod(), apis.routes()::pauseRoute),
                bind(RouteServiceGrpc.getResumeRouteMethod(), apis.routes()::resumeRoute),
                bind(RouteServiceGrpc.getDeleteRouteMethod(), apis.routes()::deleteRoute));
    }

    private static List<RpcBinding<?, ?>> schedulerService(Apis apis) {
        return List.of(
                bind(SchedulerServiceGrpc.getCancelScheduledMessageMethod(), apis.scheduler()::cancelScheduledMessage),
                bind(SchedulerServiceGrpc.getCommitMessageMethod(), apis.scheduler()::commitMessage));
    }

    private static List<RpcBinding<?, ?>> schemaService(Apis apis) {
        return List.of(
                bind(SchemaServiceGrpc.getRegisterSchemaMethod(), apis.schemas()::registerSchema),
                bind(SchemaServiceGrpc.getLookUpSchemaMethod(), apis.schemas()::lookUpSchema),
                bind(SchemaServiceGrpc.getCheckSchemaMethod(), apis.schemas()::checkSchema),
                bind(SchemaServiceGrpc.getGetSchemaMethod(), apis.schemas()::getSchema),
                bind(SchemaServiceGrpc.getGetSubjectVersionMethod(), apis.schemas()::getSubjectVersion),
                bind(SchemaServiceGrpc.getListSubjectVersionsMethod(), apis.schemas()::listSubjectVersions),
                bind(SchemaServiceGrpc.getDeleteSubjectMethod(), apis.schemas()::deleteSubject),
                bind(SchemaServiceGrpc.getGetSchemaConfigMethod(), apis.schemas()::getSchemaConfig),
                bind(SchemaServiceGrpc.getAlterSchemaConfigMethod(), apis.schemas()::alterSchemaConfig));
    }

    private static List<RpcBinding<?, ?>> securityService(Apis apis) {
        return List.of(
                bind(SecurityServiceGrpc.getGetIdentityMethod(), apis.security()::getIdentity),
                bind(SecurityServiceGrpc.getCreateUserMethod(), apis.security()::createUser),
                bind(SecurityServiceGrpc.getAlterUserMethod(), apis.security()::alterUser),
                bind(SecurityServiceGrpc.getDeleteUserMethod(), apis.security()::deleteUser),
                bind(SecurityServiceGrpc.getListUsersMethod(), apis.security()::listUsers),
                bind(SecurityServiceGrpc.getCreateAccessKeyMethod(), apis.security()::createAccessKey),
                bind(SecurityServiceGrpc.getDeleteAccessKeyMethod(), apis.security()::deleteAccessKey),
                bind(SecurityServiceGrpc.getListAccessKeysMethod(), apis.security()::listAccessKeys),
                bind(SecurityServiceGrpc.getCreateAclsMethod(), apis.security()::createAcls),
                bind(SecurityServiceGrpc.getDeleteAclsMethod(), apis.security()::deleteAcls),
                bind(SecurityServiceGrpc.getListAclsMethod(), apis.security()::listAcls),
                bind(SecurityServiceGrpc.getCheckAclMethod(), apis.security()::checkAcl),
                bind(SecurityServiceGrpc.getAlterQuotaMethod(), apis.security()::alterQuota),
                bind(SecurityServiceGrpc.getListQuotasMethod(), apis.security()::listQuotas),
                bind(SecurityServiceGrpc.getListUsageMethod(), apis.usage()::listUsage),
                bind(SecurityServiceGrpc.getRevokeCertificateMethod(), apis.security()::revokeCertificate),
                bind(SecurityServiceGrpc.getUnrevokeCertificateMethod(), apis.security()::unrevokeCertificate),
                bind(SecurityServiceGrpc.getListRevokedCertificatesMethod(), apis.security()::listRevokedCertificates));
    }

    private static List<RpcBinding<?, ?>> standbyService(Apis apis) {
        return List.of(
                bind(StandbyServiceGrpc.getDescribeStandbyMethod(), apis.standby()::describeStandby),
                bind(StandbyServiceGrpc.getChangeRoleMethod(), apis.standby()::changeRole),
                bind(StandbyServiceGrpc.getSealPartitionsMethod(), apis.standby()::sealPartitions),
                bind(StandbyServiceGrpc.getReportProgressMethod(), apis.standby()::reportProgress));
    }

    private static List<RpcBinding<?, ?>> traceService(Apis apis) {
        return List.of(
                bind(TraceServiceGrpc.getTraceMessageMethod(), apis.traces()::traceMessage),
                bind(TraceServiceGrpc.getListShareMessagesMethod(), apis.traces()::listShareMessages));
    }

    private static List<RpcBinding<?, ?>> transactionService(Apis apis) {
        return List.of(
                bind(TransactionServiceGrpc.getBeginTransactionMethod(), apis.transactions()::beginTransaction),
                bind(TransactionServiceGrpc.getCommitTransactionMethod(), apis.transactions()::commitTransaction),
                bind(TransactionServiceGrpc.getAbortTransactionMethod(), apis.transactions()::abortTransaction),
                bind(TransactionServiceGrpc.getListTransactionsMethod(), apis.transactions()::listTransactions),
                bind(TransactionServiceGrpc.getDescribeTransactionMethod(), apis.transactions()::describeTransaction),
                bind(
                        TransactionServiceGrpc.getForceAbortTransactionMethod(),
                        apis.transactions()::forceAbortTransaction));
    }

    private static <Q extends Message, R extends Message> RpcBinding<Q, R> bind(
            MethodDescriptor<Q, R> method, BiFunction<Q, RequestContext, CompletionStage<R>> handler) {
        return new RpcBinding<>(method, handler);
    }
}
