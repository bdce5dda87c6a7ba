package io.millrace.cluster.attack;

import io.millrace.cluster.ProcessCluster;
import io.millrace.testing.Await;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import org.apache.kafka.common.Uuid;

/** The user {@code eve}, with all calls that the brokers serve, its connections and its topics. Thread-safe. */
final class HostileTenant implements AutoCloseable {
    static final String USER = "eve";

    /** The number of connections for each protocol and broker that read their responses. */
    static final int CONNECTIONS = 48;

    /** The partitions of {@code eve.t0}. The other topics {@code eve.tN} have one. */
    static final int PARTITIONS = 32;

    static final int TOPICS = 220;

    /** A divisor of the number of connections, so that no two threads use the same one. */
    static final int THREADS = 8;

    private final ProcessCluster cluster;
    private final SSLContext tls;
    private final Map<String, Call> calls = new LinkedHashMap<>();
    private final Map<String, RequestRules> rules = new ConcurrentHashMap<>();
    private final Map<String, Uuid> topicIds = new ConcurrentHashMap<>();
    private final List<TenantConnection> reading = new ArrayList<>();
    private final List<TenantConnection> notReading = new CopyOnWriteArrayList<>();
    private final AtomicInteger sessions = new AtomicInteger();
    private final ExecutorService threads = Executors.newCachedThreadPool();

    HostileTenant(ProcessCluster cluster) throws IOException, ReflectiveOperationException {
        this.cluster = cluster;
        this.tls = cluster.sslContext(Optional.empty());
        IntStream.range(0, CONNECTIONS * brokers()).forEach(i -> reading.add(newConnection(USER, i)));
        KafkaCall.advertised(reading.get(0), topicIds).forEach(call -> calls.put(call.name(), call));
        GrpcCall.all().forEach(call -> calls.put(call.name(), call));
        SqsCall.advertised(reading.get(0)).forEach(call -> calls.put(call.name(), call));
    }

    /** Creates the topics, the SQS queue and the dead letters to which {@code hostile-requests.txt} refers. */
    void prepare() {
        createTopic("eve.t0", PARTITIONS);
        require(session -> session.send(
                "kafka/CreateTopics", Shape.SMALLEST.withCount("topics", TOPICS), "topics.name = eve.t{i}"));
        createTopic("eve.sink", 1);
        createTopic("eve.dead", 1);
        Await.until("the tenant has its topics", () -> {
            learnTopicIds();
            return topicIds.size() >= TOPICS + 2;
        });
        require(session -> session.send("grpc/Produce", "topic = eve.dead"));
        require(session -> session.send(
                "grpc/AlterShareGroup", "group = eve.dead", "settings.key = ttl.ms", "settings.value = 1"));
        require(session -> session.send("grpc/Receive", "group, topics = eve.dead"));
        require(session -> session.send("grpc/GetDeadLetter"));
        require(session -> session.send("sqs/CreateQueue", "QueueName = {queue}"));
    }

    /** @param rules further rules for CreateTopic */
    void createTopic(String name, int partitions, String... rules) {
        List<String> all = new ArrayList<>(List.of("name = " + name, "partitions = " + partitions));
        all.addAll(List.of(rules));
        require(session -> session.send("grpc/CreateTopic", all.toArray(String[]::new)));
        learnTopicIds();
    }

    /** Makes the ids of new topics known to the Kafka calls. */
    void learnTopicIds() {
        session(0).send("kafka/Metadata", "topics = -").children().stream()
                .flatMap(List::stream)
                .forEach(this::learnTopicId);
    }

    /** Learns the id of a topic from an entry of a Metadata response. It ignores other entries. */
    void learnTopicId(Reply entry) {
        if (entry.fields().get("topic_id") instanceof Uuid id) {
            topicIds.put(String.valueOf(entry.fields().get("name")), id);
        }
    }

    /** Repeats a step of the preparation until it is accepted. */
    void require(Function<Session, Reply> step) {
        Await.until(
                "the broker accepts a preparation", () -> step.apply(session(0)).refusal(), Optional::isEmpty);
    }

    int brokers() {
        return cluster.addresses().size();
    }

    long liveHeapBytesOfBrokers() {
        return IntStream.rangeClosed(1, brokers())
                .mapToLong(id -> BrokerMemory.liveHeapBytes(
                        cluster.process(id).orElseThrow().pid()))
                .sum();
    }

    List<Call> calls() {
        return List.copyOf(calls.values());
    }

    Call call(String name) {
        return Objects.requireNonNull(calls.get(name), name);
    }

    RequestRules rules(String call) {
        return rules.computeIfAbsent(call, RequestRules::of);
    }

    /** Starts a session on one of the {@link #CONNECTIONS}, which no other thread may use meanwhile. */
    Session session(int connection) {
        int first = connection % CONNECTIONS * brokers();
        return session(reading.subList(first, first + brokers()));
    }

    Session session(List<TenantConnection> connections) {
        return new Session(this, connections, sessions.incrementAndGet());
    }

    /** Returns a connection to the brokers in turn, which the caller must close. */
    TenantConnection newConnection(String user, int number) {
        int broker = 1 + number % brokers();
        return new TenantConnection(Optional.of(tls), cluster.clientPort(broker), cluster.httpPort(broker), user);
    }

    /** Runs a task for each number below a count, and waits for them. A task may use the connection of its number. */
    void forEach(int count, IntConsumer task) {
        inParallel(THREADS, thread -> {
            for (int i = thread; i < count; i += THREADS) {
                task.accept(i);
            }
        });
    }

    /** Runs a task for each number below a count, all at once, and waits for them. */
    void inParallel(int count, IntConsumer task) {
        IntStream.range(0, count)
                .mapToObj(i -> CompletableFuture.runAsync(() -> task.accept(i), threads))
                .toList()
                .forEach(CompletableFuture::join);
    }

    /** Starts to send requests on a new connection that never reads and stays open. */
    void sendWithoutReading(Call call, List<byte[]> requests) {
        TenantConnection connection = newConnection(USER, notReading.size());
        notReading.add(connection);
        threads.execute(() -> {
            try {
                call.sendWithoutReading(connection, requests);
            } catch (IOException e) {
                connection.close(); // The broker may evict such a connection.
            }
        });
    }

    /** Ends the streams and the unread responses, which would make the broker refuse the next attack at once. */
    void endStreams() {
        reading.stream().filter(TenantConnection::hasStreams).forEach(TenantConnection::close);
        notReading.forEach(TenantConnection::close);
        notReading.clear();
    }

    @Override
    public void close() {
        endStreams();
        reading.forEach(TenantConnection::close);
        threads.shutdownNow();
    }
}
