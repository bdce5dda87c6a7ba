package io.millrace.requests.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import akka.NotUsed;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.ActorRef;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import akka.stream.testkit.TestSubscriber;
import akka.stream.testkit.javadsl.TestSink;
import com.typesafe.config.ConfigFactory;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.config.SettingsLoader;
import io.millrace.node.routing.LeaderDirectory;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.routing.RequestListener;
import io.millrace.node.routing.RequestRouter;
import io.millrace.node.security.Authorizer;
import io.millrace.node.security.audit.AuditLog;
import io.millrace.node.security.quota.VirtualQuotas;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchPartition;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.ReadFrom;
import io.millrace.protocol.v1.SubscribePartition;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.protocol.v1.SubscribeResponse;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import io.millrace.requests.health.Readiness;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.metadata.LeaderHints;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import io.millrace.testing.Await;
import java.io.ByteArrayOutputStream;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests subscriptions against fake replicas that have a record at every offset and count their requests. */
class PartitionSubscriptionTest {
    private static final ActorTestKit KIT = ActorTestKit.create(
            ConfigFactory.parseString("akka.actor.provider = local").withFallback(ConfigFactory.load()));
    private static final int PARTITIONS = 4;
    private static final TopicMetadata TOPIC = new TopicMetadata(
            "orders",
            7,
            new UUID(0, 1),
            1,
            IntStream.range(0, PARTITIONS).mapToObj(p -> List.of(1)).toList());

    private final AtomicIntegerArray requestCounts = new AtomicIntegerArray(PARTITIONS);
    private volatile boolean replicaAvailable = true;
    /** The number of batches in a response. It grows with each delayed fetch if {@code isWrittenTo} is set. */
    private final AtomicInteger batches = new AtomicInteger(1);

    private volatile boolean isWrittenTo;

    private final ActorRef<RequestRouter.Command> router = KIT.spawn(RequestRouter.create(
            new LeaderView(),
            KIT.<LeaderDirectory.Command>createTestProbe().ref(),
            this::respond,
            (broker, listener) -> Optional.empty(),
            PartitionSubscriptionTest::nowMillis));
    private final ResponseMemoryPool memory = new ResponseMemoryPool(() -> 64 << 20);
    private final FetchApi fetchApi = new FetchApi(
            new AccessControl(Authorizer.ALLOW_ALL, new AuditLog(1, line -> {}, () -> {}), () -> ClusterRole.INITIAL),
            new VirtualQuotas().quotas().fetch(),
            topics(),
            new PartitionGateway(
                    List.of(router),
                    PartitionSubscriptionTest::nowMillis,
                    () -> Long.MAX_VALUE,
                    () -> 100,
                    RequestListener.NONE),
            new LeaderHints(new LeaderView(), 1, broker -> false, () -> ClusterMetadata.EMPTY),
            new LedPartitions(),
            new RequestTimeouts(
                    SettingsLoader.load(Optional.empty(), Map.of(), Map.of("millrace.client.request-timeout", "100 ms"))
                            .clientListener()),
            new ExceptionMapper(reason -> {}),
            1_000_000,
            new FakeSchemaSource().newResolver(),
            Runnable::run);

    @AfterEach
    void stopRouter() {
        KIT.stop(router);
    }

    @AfterAll
    static void shutDown() {
        KIT.shutdownTestKit();
    }

    private static long nowMillis() {
        return System.nanoTime() / 1_000_000;
    }

    private static TopicLookup topics() {
        ClusterMetadata metadata = new ClusterMetadata(
                Optional.of("cluster"),
                1,
                OptionalInt.of(1),
                new TreeMap<>(),
                new TreeSet<>(),
                new TreeMap<>(Map.of(TOPIC.name(), TOPIC)),
                7);
        Readiness readiness = new Readiness();
        readiness.markMet(Readiness.Condition.METADATA);
        return new TopicLookup(() -> metadata, readiness);
    }

    /** Responds with single-record batches that start at the requested offset. */
    private boolean respond(PartitionTarget target, PartitionCommand command) {
        if (!replicaAvailable) {
            return false;
        }
        requestCounts.incrementAndGet(target.partition());
        if (command instanceof PartitionCommand.Fetch fetch) {
            if (isWrittenTo && fetch.maxWaitMillis() > 0) {
                batches.incrementAndGet();
            }
            ByteArrayOutputStream all = new ByteArrayOutputStream();
            for (int i = 0; i < batches.get(); i++) {
                all.writeBytes(batchAt(fetch.offset() + i));
            }
            fetch.replyTo()
                    .tell(new PartitionReply.Fetched(
                            fetch.requestId(), LogSlice.of(Payload.wrap(all.toByteArray())), 0, Integer.MAX_VALUE));
        } else if (command instanceof PartitionCommand.GetOffsets offsets) {
            offsets.replyTo()
                    .tell(new PartitionReply.Offsets(offsets.requestId(), 0, Integer.MAX_VALUE, Optional.empty()));
        }
        return true;
    }

    private static byte[] batchAt(long offset) {
        RecordBatchBuilder builder = new RecordBatchBuilder(1_000);
        assertThat(builder.tryAppend(42, null, Bytes.utf8("v" + offset), List.of()))
                .isTrue();
        byte[] batch = builder.build(Compression.NONE).toByteArray();
        ByteBuffer.wrap(batch).putLong(offset); // assign the base offset, as a leader does
        return batch;
    }

    private TestSubscriber.Probe<SubscribeResponse> subscribe(SubscribePartition.Builder... partitions) {
        return source(partitions).runWith(TestSink.create(KIT.system().classicSystem()), KIT.system());
    }

    private Source<SubscribeResponse, NotUsed> source(SubscribePartition.Builder... partitions) {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder()
                .setReadFrom(ReadFrom.ANY_REPLICA)
                .setFormat(FetchRequest.Format.RECORD_BATCHES);
        List.of(partitions).forEach(request::addPartitions);
        return fetchApi.subscribe(
                request.build(), fetchApi.open(RequestContext.anonymous(ConnectionId.UNKNOWN), memory.open("test")));
    }

    private static SubscribePartition.Builder partition(int number) {
        return SubscribePartition.newBuilder().setTopic(TOPIC.name()).setPartition(number);
    }

    @Test
    void stalledSubscriberBuffersOneChunkPerPartition() {
        TestSubscriber.Probe<SubscribeResponse> slow = subscribe(partition(0), partition(1), partition(2));
        TestSubscriber.Probe<SubscribeResponse> fast = subscribe(partition(3));
        for (int i = 0; i < 500; i++) {
            fast.requestNext();
        }
        assertThat(requestsOfSlowStream()).isLessThanOrEqualTo(3);

        Map<Integer, Long> next = new TreeMap<>();
        for (int taken = 1; taken <= 30; taken++) {
            FetchedPartition chunk = slow.requestNext().getFetched();
            assertThat(chunk.hasError()).isFalse();
            assertThat(chunk.getNextOffset()).isEqualTo(next.getOrDefault(chunk.getPartition(), -1L) + 1);
            next.put(chunk.getPartition(), chunk.getNextOffset());
            assertThat(requestsOfSlowStream()).isLessThanOrEqualTo(taken + 3);
        }
        assertThat(next).hasSize(3);
        assertThat(memory.bytes()).isPositive();
        slow.cancel();
        fast.cancel();
        Await.untilAsserted(() -> assertThat(memory.bytes()).isZero());
    }

    /** Nothing accounts for a response that has been sent, and a stream can have 1,000 partitions. */
    @Test
    void partitionDoesNotRetainItsLastResponse() {
        TestSubscriber.Probe<WeakReference<SubscribeResponse>> stream = source(partition(0))
                .map(WeakReference::new)
                .runWith(TestSink.create(KIT.system().classicSystem()), KIT.system());
        stream.requestNext();
        WeakReference<SubscribeResponse> sent = stream.requestNext();
        Await.until("the response is collected", () -> {
            System.gc();
            return sent.get() == null;
        });
        stream.cancel();
    }

    @Test
    void filteredSubscriptionAdvancesOverSkippedRecords() {
        batches.set(3);
        assertThat(filtered("key == null").get(1).getFetched().getRecordsList()).hasSize(3);
        FetchedPartition skipped = filtered("key != null").get(1).getFetched();
        assertThat(skipped.getRecordsList()).isEmpty();
        assertThat(skipped.getNextOffset()).isEqualTo(3);
        assertThat(filtered("key =="))
                .singleElement()
                .satisfies(last ->
                        assertThat(last.getFetched().getError().getMessage()).contains("column 7"));
    }

    private List<SubscribeResponse> filtered(String filter) {
        SubscribeRequest request = SubscribeRequest.newBuilder()
                .setReadFrom(ReadFrom.ANY_REPLICA)
                .addPartitions(partition(0))
                .setFilter(filter)
                .build();
        return fetchApi.subscribe(
                        request, fetchApi.open(RequestContext.anonymous(ConnectionId.UNKNOWN), memory.open("test")))
                .filterNot(response -> response.getFetched().hasError() && !response.getEnded())
                .take(2)
                .runWith(Sink.seq(), KIT.system())
                .toCompletableFuture()
                .join();
    }

    private int requestsOfSlowStream() {
        return requestCounts.get(0) + requestCounts.get(1) + requestCounts.get(2);
    }

    /** Otherwise, with a slow producer, a waiting fetch would soon be rejected even on an idle broker. */
    @Test
    void repeatedDelayedFetchReservesMemoryOnce() throws Exception {
        isWrittenTo = true;
        FetchRequest request = FetchRequest.newBuilder()
                .addPartitions(FetchPartition.newBuilder().setTopic(TOPIC.name()))
                .setReadFrom(ReadFrom.ANY_REPLICA)
                .setFormat(FetchRequest.Format.RECORD_BATCHES)
                .setMinBytes(50 * batchAt(0).length)
                .setMaxWaitMillis(60_000)
                .build();
        FetchedPartition fetched = fetchApi.fetch(
                        request, fetchApi.open(RequestContext.anonymous(ConnectionId.UNKNOWN), memory.open("test")))
                .toCompletableFuture()
                .get(30, TimeUnit.SECONDS)
                .getPartitions(0);
        assertThat(fetched.hasError()).isFalse();
        assertThat(batches.get()).isEqualTo(50);
    }

    @Test
    void latestStartOffsetIsUnknownWithoutLeader() {
        replicaAvailable = false;
        TestSubscriber.Probe<SubscribeResponse> stream = subscribe(partition(0).setEnd(SubscribePartition.End.LATEST));
        FetchedPartition first = stream.requestNext().getFetched();
        assertThat(first.getError().getReason()).isEqualTo(ErrorReason.NO_LEADER);
        assertThat(first.getNextOffset()).isEqualTo(-1);
        stream.cancel();
    }

    @Test
    void leaderlessPartitionReportsPositionAndResumes() {
        replicaAvailable = false;
        TestSubscriber.Probe<SubscribeResponse> stream = subscribe(partition(0).setOffset(7));
        SubscribeResponse first = stream.requestNext();
        assertThat(first.getFetched().getError().getReason()).isEqualTo(ErrorReason.NO_LEADER);
        assertThat(first.getFetched().getNextOffset()).isEqualTo(7);
        assertThat(first.getEnded()).isFalse();
        replicaAvailable = true;
        SubscribeResponse after = stream.requestNext();
        while (after.getFetched().hasError()) {
            after = stream.requestNext();
        }
        assertThat(after.getFetched().getNextOffset()).as("the start offset").isEqualTo(7);
        assertThat(stream.requestNext().getFetched().getNextOffset()).isEqualTo(8);
        stream.cancel();
    }
}
