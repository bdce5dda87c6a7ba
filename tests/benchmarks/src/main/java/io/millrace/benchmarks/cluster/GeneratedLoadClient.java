package io.millrace.benchmarks.cluster;

import akka.actor.ActorSystem;
import com.google.protobuf.ByteString;
import com.typesafe.config.ConfigFactory;
import io.millrace.cli.load.LoadGenerator;
import io.millrace.grpc.MillraceGrpc;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.MessageServiceClient;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.Records;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;

/**
 * The client that Akka gRPC generates, used as in docs/guides/akka-grpc.md. It sends and fetches plain records with
 * unary calls to one broker, which forwards them to the leaders. It is not idempotent, and does not retry. Topics are
 * managed with the Java client.
 */
final class GeneratedLoadClient extends MillraceLoadClient {
    private static final int CALLS_IN_FLIGHT_MAX = 32;
    private static final int FETCH_BYTES_MAX = 1 << 20;
    private static final int FETCH_WAIT_MILLIS = 500;

    private final ActorSystem system =
            ActorSystem.create("bench", ConfigFactory.parseString("akka.actor.provider = local"));
    private final MessageServiceClient messages;

    GeneratedLoadClient(String bootstrap) {
        super(bootstrap);
        messages = MessageServiceClient.create(MillraceGrpc.settings(bootstrap, system), system);
    }

    @Override
    public Sender sender(String topic, int partitions, List<byte[]> values, boolean linger) {
        int recordsPerCall = linger ? BATCH_BYTES_MAX / values.get(0).length : 1;
        return new BatchingSender(topic, partitions, values, recordsPerCall);
    }

    /** Keeps one fetch in flight for each partition. */
    @Override
    public Receiver receive(String topic, int partitions, IntConsumer handler) {
        BlockingQueue<CompletableFuture<FetchResponse>> completed = new LinkedBlockingQueue<>();
        for (int partition = 0; partition < partitions; partition++) {
            fetch(topic, partition, 0, completed);
        }
        return new PollingThread(() -> {}, wait -> {
            CompletableFuture<FetchResponse> call = completed.poll(wait.toMillis(), TimeUnit.MILLISECONDS);
            if (call != null) {
                FetchResponse response = call.get();
                fetch(topic, response.getPartition(), response.getNextOffset(), completed);
                response.getRecordsList()
                        .forEach(record -> handler.accept(record.getValue().size()));
            }
        });
    }

    private void fetch(String topic, int partition, long offset, Queue<CompletableFuture<FetchResponse>> completed) {
        CompletableFuture<FetchResponse> call = messages.fetch(FetchRequest.newBuilder()
                        .setTopic(topic)
                        .setPartition(partition)
                        .setOffset(offset)
                        .setMaxBytes(FETCH_BYTES_MAX)
                        .setMaxWaitMillis(FETCH_WAIT_MILLIS)
                        .build())
                .toCompletableFuture();
        var _ = call.whenComplete((response, failure) -> completed.add(call));
    }

    @Override
    public void close() {
        super.close();
        system.terminate();
    }

    /** A sender that makes a call whenever it has enough records, to one partition after another. */
    private final class BatchingSender implements Sender {
        private final String topic;
        private final int partitions;
        private final List<ByteString> values;
        private final int recordsPerCall;
        private final Semaphore calls = new Semaphore(CALLS_IN_FLIGHT_MAX);
        private final Records.Builder records = Records.newBuilder();
        private final List<LoadGenerator.Acknowledgement> waiting = new ArrayList<>();
        private int partition;

        BatchingSender(String topic, int partitions, List<byte[]> values, int recordsPerCall) {
            this.topic = topic;
            this.partitions = partitions;
            this.values = values.stream().map(ByteString::copyFrom).toList();
            this.recordsPerCall = recordsPerCall;
        }

        @Override
        public void send(long number, LoadGenerator.Acknowledgement acknowledgement) {
            records.addRecords(Record.newBuilder().setValue(values.get((int) (number % values.size()))));
            waiting.add(acknowledgement);
            if (waiting.size() == recordsPerCall) {
                produce();
            }
        }

        private void produce() {
            List<LoadGenerator.Acknowledgement> sent = List.copyOf(waiting);
            ProduceRequest request = ProduceRequest.newBuilder()
                    .setTopic(topic)
                    .setPartition(partition)
                    .setRecords(records)
                    .build();
            waiting.clear();
            records.clear();
            partition = (partition + 1) % partitions;
            calls.acquireUninterruptibly();
            var _ = messages.produce(request).whenComplete((response, failure) -> {
                sent.forEach(acknowledgement -> acknowledgement.completed(failure));
                calls.release();
            });
        }

        @Override
        public void flush() {
            if (!waiting.isEmpty()) {
                produce();
            }
            calls.acquireUninterruptibly(CALLS_IN_FLIGHT_MAX);
            calls.release(CALLS_IN_FLIGHT_MAX);
        }

        @Override
        public void close() {
            flush();
        }
    }
}
