package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.node.config.LiveSettings;
import io.millrace.requests.Apis;
import io.millrace.shaded.kafka.common.message.AlterClientQuotasRequestData;
import io.millrace.shaded.kafka.common.message.AlterConfigsRequestData;
import io.millrace.shaded.kafka.common.message.AlterPartitionReassignmentsRequestData;
import io.millrace.shaded.kafka.common.message.AlterUserScramCredentialsRequestData;
import io.millrace.shaded.kafka.common.message.CreateAclsRequestData;
import io.millrace.shaded.kafka.common.message.CreatePartitionsRequestData;
import io.millrace.shaded.kafka.common.message.CreateTopicsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteAclsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteRecordsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteTopicsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeAclsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeClientQuotasRequestData;
import io.millrace.shaded.kafka.common.message.DescribeConfigsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeLogDirsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeQuorumRequestData;
import io.millrace.shaded.kafka.common.message.DescribeUserScramCredentialsRequestData;
import io.millrace.shaded.kafka.common.message.ElectLeadersRequestData;
import io.millrace.shaded.kafka.common.message.IncrementalAlterConfigsRequestData;
import io.millrace.shaded.kafka.common.message.ListConfigResourcesRequestData;
import io.millrace.shaded.kafka.common.message.ListPartitionReassignmentsRequestData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;

/** The list of the administrative Kafka APIs and their versions. */
public final class AdminHandlers {
    private AdminHandlers() {}

    public static void register(KafkaHandlers handlers, Apis apis, LiveSettings live) {
        TopicHandlers topics = new TopicHandlers(apis, live);
        handlers.add(ApiKeys.CREATE_TOPICS, 2, 7, CreateTopicsRequestData.class, topics::createTopics);
        handlers.add(ApiKeys.DELETE_TOPICS, 1, 6, DeleteTopicsRequestData.class, topics::deleteTopics);
        handlers.add(ApiKeys.CREATE_PARTITIONS, 0, 3, CreatePartitionsRequestData.class, topics::createPartitions);
        handlers.add(ApiKeys.DELETE_RECORDS, 0, 2, DeleteRecordsRequestData.class, topics::deleteRecords);

        ConfigHandlers configs = new ConfigHandlers(apis, live);
        handlers.add(ApiKeys.DESCRIBE_CONFIGS, 1, 4, DescribeConfigsRequestData.class, configs::describe);
        handlers.add(ApiKeys.ALTER_CONFIGS, 0, 2, AlterConfigsRequestData.class, configs::alter);
        handlers.add(
                ApiKeys.INCREMENTAL_ALTER_CONFIGS,
                0,
                1,
                IncrementalAlterConfigsRequestData.class,
                configs::alterIncrementally);

        handlers.add(ApiKeys.LIST_CONFIG_RESOURCES, 0, 1, ListConfigResourcesRequestData.class, configs::list);
        handlers.add(ApiKeys.DESCRIBE_QUORUM, 0, 2, DescribeQuorumRequestData.class, new QuorumHandler(apis)::describe);

        PartitionHandlers partitions = new PartitionHandlers(apis);
        handlers.add(ApiKeys.DESCRIBE_LOG_DIRS, 1, 5, DescribeLogDirsRequestData.class, partitions::describeLogDirs);
        handlers.add(ApiKeys.ELECT_LEADERS, 0, 2, ElectLeadersRequestData.class, partitions::electLeaders);
        handlers.add(
                ApiKeys.ALTER_PARTITION_REASSIGNMENTS,
                0,
                1,
                AlterPartitionReassignmentsRequestData.class,
                partitions::alterReassignments);
        handlers.add(
                ApiKeys.LIST_PARTITION_REASSIGNMENTS,
                0,
                0,
                ListPartitionReassignmentsRequestData.class,
                partitions::listReassignments);

        AclHandlers acls = new AclHandlers(apis.security());
        handlers.add(ApiKeys.DESCRIBE_ACLS, 1, 3, DescribeAclsRequestData.class, acls::describe);
        handlers.add(ApiKeys.CREATE_ACLS, 1, 3, CreateAclsRequestData.class, acls::create);
        handlers.add(ApiKeys.DELETE_ACLS, 1, 3, DeleteAclsRequestData.class, acls::delete);

        QuotaHandlers quotas = new QuotaHandlers(apis.security());
        handlers.add(ApiKeys.DESCRIBE_CLIENT_QUOTAS, 0, 1, DescribeClientQuotasRequestData.class, quotas::describe);
        handlers.add(ApiKeys.ALTER_CLIENT_QUOTAS, 0, 1, AlterClientQuotasRequestData.class, quotas::alter);

        CredentialHandlers users = new CredentialHandlers(apis.security());
        handlers.add(
                ApiKeys.DESCRIBE_USER_SCRAM_CREDENTIALS,
                0,
                0,
                DescribeUserScramCredentialsRequestData.class,
                users::describe);
        handlers.add(
                ApiKeys.ALTER_USER_SCRAM_CREDENTIALS, 0, 0, AlterUserScramCredentialsRequestData.class, users::alter);
    }
}
