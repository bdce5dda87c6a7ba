package io.millrace.broker.listener.kafka.transaction;

import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.requests.Apis;
import io.millrace.shaded.kafka.common.message.AddOffsetsToTxnRequestData;
import io.millrace.shaded.kafka.common.message.AddPartitionsToTxnRequestData;
import io.millrace.shaded.kafka.common.message.DescribeProducersRequestData;
import io.millrace.shaded.kafka.common.message.DescribeTransactionsRequestData;
import io.millrace.shaded.kafka.common.message.EndTxnRequestData;
import io.millrace.shaded.kafka.common.message.InitProducerIdRequestData;
import io.millrace.shaded.kafka.common.message.ListTransactionsRequestData;
import io.millrace.shaded.kafka.common.message.WriteTxnMarkersRequestData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;

/** The registration of this package's APIs. Later versions of AddPartitionsToTxn are only for Kafka's brokers. */
public final class TransactionHandlers {
    private TransactionHandlers() {}

    public static void register(KafkaHandlers handlers, Apis apis) {
        ProducerHandlers producers = new ProducerHandlers(apis.producerIds(), apis.transactions());
        handlers.add(ApiKeys.INIT_PRODUCER_ID, 0, 5, InitProducerIdRequestData.class, producers::init);
        handlers.add(
                ApiKeys.ADD_PARTITIONS_TO_TXN, 0, 3, AddPartitionsToTxnRequestData.class, producers::addPartitions);
        handlers.add(ApiKeys.ADD_OFFSETS_TO_TXN, 0, 4, AddOffsetsToTxnRequestData.class, producers::addOffsets);
        handlers.add(ApiKeys.END_TXN, 0, 5, EndTxnRequestData.class, producers::end);
        TransactionAdminHandlers admin = new TransactionAdminHandlers(apis.transactions());
        handlers.add(ApiKeys.DESCRIBE_PRODUCERS, 0, 0, DescribeProducersRequestData.class, admin::describeProducers);
        handlers.add(ApiKeys.DESCRIBE_TRANSACTIONS, 0, 0, DescribeTransactionsRequestData.class, admin::describe);
        handlers.add(ApiKeys.LIST_TRANSACTIONS, 0, 2, ListTransactionsRequestData.class, admin::list);
        handlers.add(ApiKeys.WRITE_TXN_MARKERS, 1, 2, WriteTxnMarkersRequestData.class, admin::writeMarkers);
    }
}
