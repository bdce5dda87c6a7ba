import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.containers.ContainerLaunchException;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.Network;
import org.testcontainers.containers.output.ToStringConsumer;
import org.testcontainers.containers.startupcheck.OneShotStartupCheckStrategy;
import org.testcontainers.images.builder.Transferable;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;
import org.testcontainers.utility.MountableFile;

/**
 * A program that starts our image with Testcontainers' stock {@link KafkaContainer}. Its arguments are the image and
 * the directory of the compiled ClientCheck. See .ci/docker.
 */
public final class TestcontainersCheck {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    public static void main(String[] arguments) throws Exception {
        DockerImageName image = DockerImageName.parse(arguments[0]).asCompatibleSubstituteFor("apache/kafka");

        System.out.println("-- a container and Kafka clients with default settings");
        try (KafkaContainer kafka = new KafkaContainer(image).withStartupTimeout(TIMEOUT)) {
            kafka.start();
            useKafkaClients(kafka.getBootstrapServers());
            expect(false, kafka.getLogs().contains("is ignored"));
        }

        System.out.println("-- Kafka's variables, the HTTP port, and Kafka clients in another container");
        try (Network network = Network.newNetwork();
                KafkaContainer kafka = new KafkaContainer(image)
                        .withStartupTimeout(TIMEOUT)
                        .withEnv("KAFKA_NODE_ID", "7")
                        .withEnv("KAFKA_NUM_PARTITIONS", "3")
                        .withExposedPorts(9092, 9192)
                        .withNetwork(network)
                        .withListener("kafka:29092")) {
            kafka.start();
            useHttp("http://" + kafka.getHost() + ":" + kafka.getMappedPort(9192));
            try (Admin admin = Admin.create(Map.of("bootstrap.servers", kafka.getBootstrapServers()))) {
                expect(7, admin.describeCluster().controller().get().id());
                var created = admin.createTopics(List.of(new NewTopic("defaults", -1, (short) -1)));
                expect(3, created.numPartitions("defaults").get());
            }
            expect(true, kafka.execInContainer("millrace", "topic", "list").getStdout().contains("defaults"));
            runClientCheck(image, network, arguments[1]);
        }

        System.out.println("-- a listener with SASL is refused");
        ToStringConsumer log = new ToStringConsumer();
        try (KafkaContainer kafka = new KafkaContainer(image)
                .withEnv("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "PLAINTEXT:SASL_PLAINTEXT,BROKER:PLAINTEXT")
                .withStartupTimeout(Duration.ofSeconds(20)) // start() waits this long even if the container has exited
                .withLogConsumer(log)) {
            kafka.start();
            throw new AssertionError("The container has started");
        } catch (ContainerLaunchException e) {
            expect(true, log.toUtf8String().contains("only PLAINTEXT is supported"));
        }
    }

    private static void useKafkaClients(String bootstrap) throws Exception {
        try (Admin admin = Admin.create(settings(bootstrap, Map.of()))) {
            admin.createTopics(List.of(new NewTopic("created", 2, (short) 1))).all().get();
            try (var producer = producer(bootstrap, Map.of())) {
                producer.send(new ProducerRecord<>("automatic", "plain")).get();
            }
            expect(Set.of("created", "automatic"), admin.listTopics().names().get());

            try (var producer = producer(bootstrap, Map.of("transactional.id", "writer"))) {
                producer.initTransactions();
                producer.beginTransaction();
                producer.send(new ProducerRecord<>("automatic", "aborted")).get();
                producer.abortTransaction();
                producer.beginTransaction();
                producer.send(new ProducerRecord<>("automatic", "committed"));
                producer.commitTransaction();
            }

            expect(List.of("plain", "committed"), consumeTwoRecords(bootstrap));
            var offsets = admin.listConsumerGroupOffsets("readers").partitionsToOffsetAndMetadata();
            expect(Set.of(new TopicPartition("automatic", 0)), offsets.get().keySet());
        }
    }

    private static List<String> consumeTwoRecords(String bootstrap) {
        var settings = settings(
                bootstrap,
                Map.of("group.id", "readers", "auto.offset.reset", "earliest", "isolation.level", "read_committed"));
        List<String> values = new ArrayList<>();
        Instant deadline = Instant.now().plus(TIMEOUT);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("automatic"));
            while (values.size() < 2 && Instant.now().isBefore(deadline)) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
            }
        }
        return values;
    }

    /** The first request is not retried, because the broker must be ready when {@code start()} returns. */
    private static void useHttp(String endpoint) throws Exception {
        send(HttpRequest.newBuilder(URI.create(endpoint + "/ready")));
        String console = send(HttpRequest.newBuilder(URI.create(endpoint)));
        expect(true, console.contains("<title>Millrace"));
        String queue = send(HttpRequest.newBuilder(URI.create(endpoint))
                .header("X-Amz-Target", "AmazonSQS.CreateQueue")
                .header("Content-Type", "application/x-amz-json-1.0")
                .POST(HttpRequest.BodyPublishers.ofString("{\"QueueName\": \"jobs\"}")));
        expect(true, queue.contains(endpoint));
    }

    private static String send(HttpRequest.Builder request) throws Exception {
        HttpResponse<String> response = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .followRedirects(HttpClient.Redirect.NORMAL)
                .build()
                .send(request.timeout(TIMEOUT).build(), HttpResponse.BodyHandlers.ofString());
        expect(200, response.statusCode());
        return response.body();
    }

    /** The image serves as the client's container too, because its CLI includes kafka-clients. */
    private static void runClientCheck(DockerImageName image, Network network, String classes) {
        try (GenericContainer<?> client = new GenericContainer<>(image)) {
            client.withNetwork(network)
                    .withCopyFileToContainer(MountableFile.forHostPath(classes), "/check")
                    .withCopyToContainer(Transferable.of("bootstrap.servers=kafka:29092"), "/client.properties")
                    .withCommand("sh", "-c", "java -cp '/check:/opt/millrace/lib/*' ClientCheck /client.properties")
                    .withStartupCheckStrategy(new OneShotStartupCheckStrategy().withTimeout(TIMEOUT))
                    .start();
        }
    }

    private static KafkaProducer<String, String> producer(String bootstrap, Map<String, Object> others) {
        return new KafkaProducer<>(settings(bootstrap, others), new StringSerializer(), new StringSerializer());
    }

    private static Map<String, Object> settings(String bootstrap, Map<String, Object> others) {
        Map<String, Object> settings = new HashMap<>(others);
        settings.put("bootstrap.servers", bootstrap);
        return settings;
    }

    private static void expect(Object expected, Object actual) {
        if (!expected.equals(actual)) {
            throw new AssertionError("Expected " + expected + ", but got " + actual);
        }
    }
}
