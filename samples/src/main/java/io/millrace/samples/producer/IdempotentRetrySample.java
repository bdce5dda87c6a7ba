package io.millrace.samples.producer;

import com.google.protobuf.ByteString;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.v1.InitProducerRequest;
import io.millrace.protocol.v1.InitProducerResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.MessageServiceGrpc.MessageServiceBlockingStub;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.samples.Sample;
import java.util.List;

/**
 * A sample that uses the gRPC API directly to show how an idempotent producer retries after a lost response.
 * {@link io.millrace.client.producer.Producer} does this automatically by default. The sample is meant for authors of
 * clients in other languages.
 */
public final class IdempotentRetrySample {
    private static final String TOPIC = "sample-idempotent";
    private static final int BATCH_BYTES_MAX = 64 * 1024;

    private IdempotentRetrySample() {}

    public static void main(String[] args) {
        Sample.run(args, client -> run(client, Sample.bootstrap(args).split(",", -1)[0]));
    }

    private static void run(MillraceClient client, String broker) {
        Sample.createTopic(client, TOPIC, 1);
        ManagedChannel channel = Grpc.newChannelBuilder(broker, InsecureChannelCredentials.create())
                .build();
        try {
            retry(MessageServiceGrpc.newBlockingStub(channel));
        } finally {
            channel.shutdownNow();
        }
    }

    private static void retry(MessageServiceBlockingStub broker) {
        InitProducerResponse producer = broker.initProducer(InitProducerRequest.getDefaultInstance());
        System.out.println("received the unique producer id " + producer.getProducerId());

        ProduceRequest first = request(producer, 0, "one", "two", "three");
        ProduceResponse written = broker.produce(first);
        System.out.println("sequences 0 to 2 written at offset " + written.getBaseOffset());

        // Suppose that this response was lost. The client cannot know whether the batch was written, so it resends the
        // same bytes.
        ProduceResponse resent = broker.produce(first);
        System.out.println("resent: offset " + resent.getBaseOffset() + ", duplicate: " + resent.getDuplicate());
        Sample.require(resent.getDuplicate(), "the broker detects the duplicate");
        Sample.require(resent.getBaseOffset() == written.getBaseOffset(), "the batch is not written again");

        ProduceResponse next = broker.produce(request(producer, 3, "four"));
        Sample.require(next.getBaseOffset() == written.getBaseOffset() + 3, "the next batch follows without a gap");

        try {
            broker.produce(request(producer, 9, "ten"));
            throw new IllegalStateException("the broker accepted a sequence gap");
        } catch (StatusRuntimeException rejected) {
            System.out.println(
                    "a sequence gap is rejected: " + rejected.getStatus().getDescription());
        }
    }

    private static ProduceRequest request(InitProducerResponse producer, int sequence, String... values) {
        RecordBatchBuilder batch = new RecordBatchBuilder(BATCH_BYTES_MAX)
                .producer(producer.getProducerId(), (short) producer.getProducerEpoch(), sequence);
        for (String value : values) {
            Sample.require(
                    batch.tryAppend(System.currentTimeMillis(), null, Bytes.utf8(value), List.of()),
                    "the record fits into the batch");
        }
        return ProduceRequest.newBuilder()
                .setTopic(TOPIC)
                .setPartition(0)
                .setRecordBatches(ByteString.copyFrom(batch.build().asByteBuffer()))
                .build();
    }
}
