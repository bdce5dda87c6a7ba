package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.grpc.ManagedChannelBuilder;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.HostPort;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.OffsetResetStrategy;
import io.millrace.client.producer.BatchMode;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.HalfMessageProducer;
import io.millrace.client.tracing.OpenTelemetryTracing;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.testkit.EmbeddedCluster;
import io.opentelemetry.exporter.otlp.http.trace.OtlpHttpSpanExporter;
import io.opentelemetry.proto.trace.v1.Span;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.io.File;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the traces that a client and three brokers export to an OTLP receiver. */
@Tag("slow")
@Timeout(180)
class TracingTest {
    private static final OtlpReceiver RECEIVER = new OtlpReceiver();
    private static final EmbeddedCluster CLUSTER = EmbeddedCluster.start(
            3,
            Map.of(
                    "millrace.tracing.enabled", "on",
                    "millrace.tracing.endpoint", RECEIVER.endpoint(),
                    "millrace.tracing.export-interval", "10 ms"));
    private static final OpenTelemetrySdk SDK = OpenTelemetrySdk.builder()
            .setTracerProvider(SdkTracerProvider.builder()
                    .addSpanProcessor(SimpleSpanProcessor.create(OtlpHttpSpanExporter.builder()
                            .setEndpoint(RECEIVER.endpoint())
                            .build()))
                    .build())
            .build();

    private final MillraceClient client =
            CLUSTER.clientBuilder().tracing(new OpenTelemetryTracing(SDK)).build();

    @AfterEach
    void closeClient() {
        client.close();
    }

    @AfterAll
    static void stop() {
        CLUSTER.close();
        SDK.close();
        RECEIVER.close();
    }

    @Test
    void oneTraceCoversADelayARetryAndADeadLetter() throws Exception {
        ProducerRecord order = recordInNewTopic("orders");
        client.queueAdmin().alterGroup("billing", Map.of("max.retries", "1", "retry.backoff.ms", "1"));
        client.scheduler().schedule(order, Duration.ofMillis(100)).get();
        var _ = client.queue("billing", "orders").processAsync(message -> {
            SDK.getTracer("shop").spanBuilder("charge").startSpan().end();
            throw new IOException("declined");
        });

        Span schedule = root("schedule orders");
        assertThat(schedule.getKind()).isEqualTo(Span.SpanKind.SPAN_KIND_PRODUCER);
        child(schedule, "append __scheduler_payloads");
        assertStages(child(schedule, "append orders"));
        for (String delivery : List.of("1", "2")) {
            Span process = RECEIVER.await(
                    "process orders",
                    span -> isChild(schedule, span)
                            && delivery.equals(attributes(span).get("messaging.millrace.delivery_count")));
            assertThat(process.getKind()).isEqualTo(Span.SpanKind.SPAN_KIND_CONSUMER);
            assertThat(attributes(process))
                    .containsEntry("messaging.consumer.group.name", "billing")
                    .containsEntry("error.type", "java.io.IOException");
            child(process, "charge");
        }

        child(schedule, "append orders.dlq");
        CLUSTER.awaitMetadata();
        client.queue("support", "orders.dlq").receiveAsync(1).get();
        assertLinks(root("receive orders.dlq"), schedule);
    }

    @Test
    void recordThatAHandlerSendsContinuesTheTrace() throws Exception {
        ProducerRecord input = recordInNewTopic("input");
        recordInNewTopic("output");
        Producer producer = client.newProducer();
        producer.sendBatch(List.of(input), BatchMode.ATOMIC).get();
        Consumer consumer = consumerOf("input");
        consumer.forEach(record -> {
            producer.sendSync(new ProducerRecord("output", 0, null, record.value(), null, record.headers()));
            consumer.wakeup();
        });

        List<ConsumerRecord> output = consumerOf("output").poll(Duration.ofMinutes(1));

        assertThat(output.get(0).headers()).extracting(Header::key).containsExactly("traceparent");
        Span send = child(child(root("send input"), "process input"), "send output");
        assertThat(attributes(send))
                .containsEntry("messaging.system", "millrace")
                .containsEntry("messaging.operation.type", "send")
                .containsEntry("messaging.millrace.offset", "0");
        assertStages(child(send, "append output"));
        assertLinks(root("receive output"), send);
    }

    @Test
    void traceCoversTheCheckOfAHalfMessage() throws Exception {
        ProducerRecord refund = recordInNewTopic("refunds");
        try (var half = client.scheduler()
                .halfMessageProducer(
                        "refunds",
                        "shop",
                        Duration.ofMillis(100),
                        (id, record) -> HalfMessageProducer.Decision.ROLLBACK)) {
            half.prepare(refund);
            child(root("prepare refunds"), "process refunds");
        }
    }

    @Test
    void traceCoversAHalfMessageAndATransaction() throws Exception {
        ProducerRecord payment = recordInNewTopic("payments");
        ProducerRecord entry = recordInNewTopic("ledger");
        try (var half = client.scheduler()
                .halfMessageProducer("payments", "shop", (id, record) -> HalfMessageProducer.Decision.UNKNOWN)) {
            half.commit(half.prepare(payment));
        }
        var settings = ConsumerSettings.DEFAULT.withGroup("books").withAutoOffsetReset(OffsetResetStrategy.EARLIEST);
        var processor = client.transactionalProcessor("books", settings, List.of("payments"));
        processor.run((records, transaction) -> {
            transaction.sendSync(entry);
            processor.stop();
        });

        Span process = child(root("prepare payments"), "process payments");
        assertStages(child(child(process, "send ledger"), "append ledger"));
    }

    @Test
    void plainGrpcWriteIsTracedByTheLeaderAndByAForwardingBroker() throws Exception {
        recordInNewTopic("plain");
        var request = ProduceRequest.newBuilder().setTopic("plain");
        request.getRecordsBuilder()
                .addRecordsBuilder()
                .addHeadersBuilder()
                .setKey("traceparent")
                .setValue(ByteString.copyFromUtf8("00-" + "41".repeat(16) + "-" + "42".repeat(8) + "-01"));
        for (HostPort broker : HostPort.parseList(CLUSTER.bootstrap())) {
            var channel = ManagedChannelBuilder.forAddress(broker.host(), broker.port())
                    .usePlaintext()
                    .build();
            try {
                var _ = MessageServiceGrpc.newBlockingStub(channel).produce(request.build());
            } finally {
                channel.shutdownNow();
            }
        }

        for (String broker : List.of("1", "2", "3")) {
            Span append = RECEIVER.await(
                    "append plain", span -> broker.equals(attributes(span).get("service.instance.id")));
            assertThat(append.getParentSpanId().toStringUtf8()).isEqualTo("B".repeat(8));
            assertStages(append);
        }
    }

    @Test
    void sqsMessageAttributeContinuesTheTrace() throws Exception {
        recordInNewTopic("sqs");
        String body = """
                {"QueueUrl": "sqs", "MessageBody": "job",
                 "MessageAttributes": {"traceparent": {"DataType": "String", "StringValue": "00-%s-%s-01"}}}
                """.formatted("43".repeat(16), "44".repeat(8));
        HttpRequest send = HttpRequest.newBuilder(CLUSTER.http(1))
                .version(HttpClient.Version.HTTP_1_1)
                .header("X-Amz-Target", "AmazonSQS.SendMessage")
                .header("Content-Type", "application/x-amz-json-1.0")
                .POST(HttpRequest.BodyPublishers.ofString(body))
                .build();

        HttpResponse<String> response = HttpClient.newHttpClient().send(send, HttpResponse.BodyHandlers.ofString());

        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        assertStages(RECEIVER.await(
                "append sqs", span -> span.getParentSpanId().toStringUtf8().equals("D".repeat(8))));
    }

    @Test
    void failedSendHasItsErrorCode() throws Exception {
        assertThat(client.newProducer().send(ProducerRecord.of("?", null))).isCompletedExceptionally();

        assertThat(attributes(root("send ?"))).containsEntry("error.type", "INVALID_TOPIC_NAME");
    }

    @Test
    @Tag("full")
    void applicationCompilesAndRunsWithoutOpenTelemetry(@TempDir Path directory) throws Exception {
        recordInNewTopic("untraced");
        Path source = Files.writeString(directory.resolve("App.java"), """
                import io.millrace.client.MillraceClient;
                import io.millrace.client.producer.ProducerRecord;

                public class App {
                    public static void main(String[] args) {
                        System.out.println("API: " + App.class.getResource("/io/opentelemetry/api/OpenTelemetry.class"));
                        MillraceClient.Builder.class.getDeclaredMethods();
                        MillraceClient.Builder.class.getDeclaredFields();
                        try (var client = MillraceClient.builder().bootstrap(args[0]).build()) {
                            client.newProducer().sendSync(ProducerRecord.of("untraced", null));
                            var queue = client.queue("untraced", "untraced");
                            queue.process(message -> {
                                System.out.println("Headers: " + message.record().headers());
                                queue.close();
                            });
                        }
                    }
                }
                """);
        String classPath = Pattern.compile(File.pathSeparator)
                .splitAsStream(System.getProperty("java.class.path"))
                .filter(entry -> !new File(entry).getName().startsWith("opentelemetry-"))
                .collect(Collectors.joining(File.pathSeparator));
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        Path output = directory.resolve("output");
        Process app = new ProcessBuilder(
                        java, "-XX:TieredStopAtLevel=1", "-cp", classPath, source.toString(), CLUSTER.bootstrap())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            int status = app.waitFor();
            assertThat(output).content().contains("API: null", "Headers: []");
            assertThat(status).isZero();
        } finally {
            app.destroyForcibly();
        }
    }

    /** With two replicas, every commit includes the leader's fsync. */
    private ProducerRecord recordInNewTopic(String topic) {
        client.admin().createTopic(topic, 1, 2);
        CLUSTER.awaitMetadata();
        return ProducerRecord.of(topic, Bytes.utf8("o-17"));
    }

    private Consumer consumerOf(String topic) {
        Consumer consumer = client.newConsumer();
        consumer.assign(consumer.partitionsOf(topic));
        consumer.seekToBeginning();
        return consumer;
    }

    private static void assertStages(Span append) throws InterruptedException {
        Span queue = child(append, "queue");
        Span replicate = child(append, "replicate");
        Span fsync = child(append, "fsync");
        assertThat(attributes(append)).containsEntry("service.name", "millrace");
        assertThat(fsync.getEndTimeUnixNano()).isGreaterThan(fsync.getStartTimeUnixNano());
        assertThat(List.of(
                        append.getStartTimeUnixNano(),
                        queue.getStartTimeUnixNano(),
                        queue.getEndTimeUnixNano(),
                        replicate.getStartTimeUnixNano(),
                        fsync.getStartTimeUnixNano(),
                        fsync.getEndTimeUnixNano(),
                        replicate.getEndTimeUnixNano(),
                        append.getEndTimeUnixNano()))
                .isSorted();
    }

    private static void assertLinks(Span receive, Span send) {
        assertThat(receive.getLinksList().stream().map(Span.Link::getSpanId)).containsExactly(send.getSpanId());
    }

    private static Span root(String name) throws InterruptedException {
        return RECEIVER.await(name, span -> span.getParentSpanId().isEmpty());
    }

    /** Waits for a child that succeeded. */
    private static Span child(Span parent, String name) throws InterruptedException {
        return RECEIVER.await(
                name, span -> isChild(parent, span) && !attributes(span).containsKey("error.type"));
    }

    private static boolean isChild(Span parent, Span span) {
        return span.getTraceId().equals(parent.getTraceId())
                && span.getParentSpanId().equals(parent.getSpanId());
    }

    private static Map<String, String> attributes(Span span) {
        Map<String, String> attributes = new HashMap<>();
        for (var attribute : span.getAttributesList()) {
            var value = attribute.getValue();
            attributes.put(
                    attribute.getKey(),
                    value.hasIntValue() ? Long.toString(value.getIntValue()) : value.getStringValue());
        }
        return attributes;
    }
}
