package io.millrace.tiering;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.ReplicaGroup;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.partition.replica.api.RemoteStatus;
import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.partition.replica.remote.TieringCheck;
import io.millrace.partition.replica.remote.TieringPolicy;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.TestDisk;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.model.Payload;
import io.millrace.testing.Await;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The actors of a tiered partition, each with its own {@link TieredStorage} and an in-memory disk. */
final class TieredGroup implements AutoCloseable {
    static final int SEGMENT_BYTES = 2_000;
    static final int VALUE_BYTES = 300;
    static final ReadMode COMMITTED = new ReadMode(true, false, true);
    static final ReadMode UNCOMMITTED = new ReadMode(true, false, false);
    static final Retention NOTHING = new Retention(Retention.UNLIMITED, 0);
    private static final AtomicLong TOPIC_IDS = new AtomicLong();

    final RemotePartition partition;
    final ReplicaGroup actors;
    /** The records that {@link #write} has written, as {@code offset:key}. */
    final List<String> written = new ArrayList<>();

    volatile boolean enabled;
    volatile long uploadIntervalMillis;
    volatile boolean paused;
    volatile Retention localRetention = NOTHING;
    boolean isStoreShared = true;
    int leader = 1;
    /** The cluster's time. Each write advances it by a second. */
    long nowMillis;

    private final MemoryStore store;
    private final int segmentBytes;
    private final TestProbe<PartitionReply> replies;
    private final Map<Integer, TestDisk> disks = new ConcurrentHashMap<>();
    private final Map<Integer, TieredStorage> storages = new ConcurrentHashMap<>();
    private final Map<Long, Long> transactionNumbers = new HashMap<>();

    /** Starts the brokers. Tiering is enabled from the start only if there is a source to restore. */
    TieredGroup(ActorTestKit kit, MemoryStore store, Optional<String> source, int segmentBytes, Integer... brokers) {
        long topicId = TOPIC_IDS.incrementAndGet();
        this.store = store;
        this.segmentBytes = segmentBytes;
        this.enabled = source.isPresent();
        this.replies = kit.createTestProbe();
        this.partition = Fixtures.partition("cluster-" + topicId, topicId, source);
        this.actors = new ReplicaGroup(
                kit,
                this::disk,
                ReplicaGroup.STABLE_RAFT,
                topicId,
                PartitionSettings.DEFAULT,
                new LogSettings(segmentBytes, 512, 0),
                Retention.FOREVER,
                Optional.empty(),
                this::policy,
                brokers);
    }

    /** The storages cache nothing, so that every read shows what the store has. */
    private Optional<TieringPolicy> policy(ReplicaId id) {
        RemoteLog log = storages.computeIfAbsent(
                        id.brokerId(),
                        broker -> new TieredStorage(store, new TieredStorage.Settings(0, 2, RaftFixtures.TIMEOUT)))
                .logOf(id, partition);
        boolean restored = partition.sourceDirectory().isPresent();
        return enabled
                ? Optional.of(
                        new TieringPolicy(log, localRetention, uploadIntervalMillis, segmentBytes, paused, restored))
                : Optional.empty();
    }

    TestDisk disk(int broker) {
        return disks.computeIfAbsent(broker, any -> new TestDisk());
    }

    int follower() {
        return leader % 3 + 1;
    }

    void awaitLeader() {
        leader = actors.awaitLeader(0).replica().brokerId();
    }

    void transferTo(int broker) {
        await(() -> {
            var _ = ask(leader, to -> new PartitionCommand.TransferLeadership(1, OptionalInt.of(broker), to));
            assertThat(actors.status(broker).role()).isEqualTo("LEADER");
        });
        awaitLeader();
    }

    void restart(int broker) {
        actors.stop(broker);
        actors.start(broker);
    }

    void write(int count) {
        write(Fixtures.PLAIN, "plain", count);
    }

    void write(long producer, String key, int count) {
        for (int i = 0; i < count; i++) {
            long number = producer == Fixtures.PLAIN ? 0 : transactionNumbers.getOrDefault(producer, 0L) + 1;
            written.add(produce(Fixtures.batch(producer, nowMillis, key, 1, VALUE_BYTES), number) + ":" + key);
        }
    }

    void end(long producer, boolean commit) {
        long number = transactionNumbers.merge(producer, 1L, Long::sum);
        var _ = produce(new TransactionMarker(producer, (short) 0, number, commit).toBatch(nowMillis), 0);
    }

    private long produce(Bytes batch, long number) {
        nowMillis += 1_000;
        Payload payload = Payload.wrap(batch.toByteArray());
        PartitionReply reply =
                ask(leader, to -> new PartitionCommand.Produce(1, payload, 1, Payload.EMPTY, number, to));
        return as(PartitionReply.Produced.class, reply).baseOffset();
    }

    void trim(long offset) {
        assertThat(ask(leader, to -> new PartitionCommand.DeleteRecords(1, offset, to)))
                .isInstanceOf(PartitionReply.Offsets.class);
    }

    PartitionReply fetch(int broker, long offset, ReadMode mode) {
        return ask(broker, to -> new PartitionCommand.Fetch(1, offset, 1_000, 1, 0, mode, to));
    }

    /** Reads to the end. Like a Kafka client, it drops the aborted transactions that a response lists. */
    List<String> read(int broker, long from, ReadMode mode) {
        List<String> records = new ArrayList<>();
        for (long offset = from; ; ) {
            var fetched = as(PartitionReply.Fetched.class, fetch(broker, offset, mode));
            if (fetched.batches().isEmpty()) {
                return records;
            }
            Set<Long> aborting = new HashSet<>();
            for (RecordBatch batch : fetched.batches().batches()) {
                batch.validateStored();
                fetched.aborted().stream()
                        .filter(aborted -> aborted.firstOffset() == batch.baseOffset())
                        .forEach(aborted -> aborting.add(aborted.producerId()));
                if (batch.isControl()) {
                    aborting.remove(batch.producerId());
                } else if (!aborting.contains(batch.producerId())) {
                    batch.records()
                            .forEach(record -> records.add(record.offset() + ":"
                                    + Objects.requireNonNull(record.key()).toUtf8()));
                }
            }
            offset = fetched.batches().nextOffset();
        }
    }

    PartitionReply search(long millis) {
        return ask(leader, to -> new PartitionCommand.GetOffsets(1, OptionalLong.of(millis), ReadMode.LEADER, to));
    }

    Optional<Long> offsetAt(long millis) {
        return as(PartitionReply.Offsets.class, search(millis)).atTimestamp().map(OffsetAndTimestamp::offset);
    }

    RemoteStatus remote(int broker) {
        return as(RemoteStatus.class, actors.status(broker).remote());
    }

    List<String> keys(String kind) {
        return store.keys(partition.directory() + kind);
    }

    /** Waits until the brokers know that all stable records are uploaded, and the leader has collected its garbage. */
    void awaitUploaded(int... brokers) {
        long end = actors.status(leader).lastStableOffset();
        await(() -> {
            Arrays.stream(brokers)
                    .forEach(broker ->
                            assertThat(remote(broker).uploadedEndOffset()).isEqualTo(end));
            assertThat(keys(ObjectKeys.MANIFESTS)).hasSize(1);
        });
    }

    /** Also waits until they keep at most a segment of those records. */
    void awaitTiered(int... brokers) {
        awaitUploaded(brokers);
        await(() -> Arrays.stream(brokers)
                .mapToObj(this::remote)
                .forEach(status -> assertThat(status.uploadedEndOffset() - status.localStartOffset())
                        .isLessThanOrEqualTo(segmentBytes / VALUE_BYTES)));
    }

    void check() {
        actors.tellAll(new TieringCheck(nowMillis, isStoreShared));
        actors.tellAll(new PartitionControl.ApplyRetention(nowMillis));
    }

    /** Repeats the periodic checks until an assertion holds. */
    void await(Runnable assertion) {
        Await.untilAsserted(() -> {
            check();
            assertion.run();
        });
    }

    private PartitionReply ask(int broker, Function<ActorRef<PartitionReply>, PartitionCommand> request) {
        actors.replica(broker).tell(request.apply(replies.getRef()));
        return replies.receiveMessage(RaftFixtures.TIMEOUT);
    }

    static <T> T as(Class<T> type, @Nullable Object value) {
        assertThat(value).isInstanceOf(type);
        return type.cast(Objects.requireNonNull(value));
    }

    @Override
    public void close() throws IOException {
        actors.close();
        for (TieredStorage storage : storages.values()) {
            storage.close();
        }
    }
}
