package io.millrace.copy.standby;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.copy.CopyException;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.CheckpointClient;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.LogBounds;
import io.millrace.copy.log.LogReader;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.StandbyConversions;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.DescribeFeaturesRequest;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import io.millrace.protocol.v1.ForceAbortTransactionRequest;
import io.millrace.protocol.v1.ListTransactionsRequest;
import io.millrace.protocol.v1.SealPartitionsRequest;
import io.millrace.protocol.v1.TransactionDescription;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.protocol.v1.TransactionState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The {@link SwitchedCluster} that calls a real cluster through a client. Not thread-safe. */
final class ConnectedCluster implements SwitchedCluster, AutoCloseable {
    private static final int ADDRESSES_MAX = 3;

    /** The lowest feature level that the copier supports. */
    static final int FEATURE_LEVEL_MIN = 5;

    private final MillraceClient client;
    private final StandbyClient standby;
    private final LogReader logs;
    private final CopierStore store;
    private final LongFunction<MillraceClient> newCopierClient;
    private final Duration timeout;
    private String address;
    private @Nullable MillraceClient copierClient;
    private long copierVersion;

    /** @param address empty for the addresses that the brokers advertise */
    ConnectedCluster(
            MillraceClient client, String address, LongFunction<MillraceClient> newCopierClient, Duration timeout) {
        this.client = client;
        this.standby = new StandbyClient(client);
        this.logs = new LogReader(client);
        this.store = new CopierStore(client);
        this.address = address;
        this.newCopierClient = newCopierClient;
        this.timeout = timeout;
    }

    MillraceClient client() {
        return client;
    }

    /**
     * Returns a client that sends this role version with each request, and closes the client of the previous version. A
     * read-only cluster accepts writes only from a client with the current version.
     */
    MillraceClient copierClient(long version) {
        if (copierClient == null || copierVersion != version) {
            close();
            copierClient = newCopierClient.apply(version);
            copierVersion = version;
        }
        return copierClient;
    }

    @Override
    public String address() {
        if (address.isEmpty()) {
            address = client.admin().describeCluster().brokers().stream()
                    .limit(ADDRESSES_MAX)
                    .map(broker -> broker.address().toString())
                    .collect(Collectors.joining(","));
        }
        return address;
    }

    @Override
    public DescribeStandbyResponse describe() {
        return standby.describe();
    }

    @Override
    public void changeRole(ClusterRole next) {
        standby.changeRole(next);
    }

    @Override
    public Map<TopicPartition, LogBounds> seal(long version, List<SealPartitionsRequest.Target> targets) {
        return standby.seal(version, targets);
    }

    @Override
    public Map<TopicPartition, LogBounds> sealAndEndTransactions(
            long version, List<SealPartitionsRequest.Target> targets) {
        Map<TopicPartition, LogBounds> bounds = new HashMap<>();
        List<SealPartitionsRequest.Target> open = new ArrayList<>(targets);
        for (long start = System.nanoTime(); System.nanoTime() - start < timeout.toNanos(); ) {
            Map<TopicPartition, LogBounds> sealed = seal(version, open);
            bounds.putAll(sealed);
            open.removeIf(it -> isStable(Objects.requireNonNull(sealed.get(StandbyMessages.partitionOf(it)))));
            // Also wait for commits in progress. A commit may have written its markers to all partitions, but not yet
            // have made its consumer offsets visible in the groups.
            boolean isCommitting = false;
            var listed = client.call(
                    TransactionServiceGrpc.getListTransactionsMethod(), ListTransactionsRequest.getDefaultInstance());
            for (TransactionDescription transaction : listed.getTransactionsList()) {
                isCommitting |= transaction.getState() == TransactionState.TRANSACTION_STATE_PREPARE_COMMIT;
                if (transaction.getState() == TransactionState.TRANSACTION_STATE_ONGOING && !open.isEmpty()) {
                    abort(transaction.getTransactionalId());
                }
            }
            if (open.isEmpty() && !isCommitting) {
                return bounds;
            }
            Tasks.sleep(50);
        }
        throw new CopyException(
                "the transactions of the old primary did not end in time; see 'millrace transaction list'");
    }

    private static boolean isStable(LogBounds bounds) {
        return bounds.lastStable() == bounds.highWatermark();
    }

    private void abort(String transactionalId) {
        try {
            var request = ForceAbortTransactionRequest.newBuilder().setTransactionalId(transactionalId);
            client.call(TransactionServiceGrpc.getForceAbortTransactionMethod(), request.build());
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.INVALID_TRANSACTION_STATE) { // Its producer has just ended it.
                throw e;
            }
        }
    }

    @Override
    public LogBounds bounds(TopicPartition partition) {
        return LogBounds.read(client, partition);
    }

    @Override
    public Set<String> compactedTopics() {
        return topicsWith(
                settings -> settings.getOrDefault("cleanup.policy", "").contains("compact"));
    }

    @Override
    public Set<String> unflushedTopics() {
        return topicsWith(
                settings -> !settings.getOrDefault("flush.policy", "commit").equals("commit"));
    }

    private Set<String> topicsWith(Predicate<Map<String, String>> settings) {
        return client.admin().currentTopics().stream()
                .filter(topic -> settings.test(topic.configs()))
                .map(TopicDescription::name)
                .collect(Collectors.toSet());
    }

    @Override
    public Optional<StoredRecord> firstRecord(TopicPartition partition, long from, long until) {
        AtomicReference<@Nullable StoredRecord> first = new AtomicReference<>();
        logs.forEachRecord(
                partition,
                from,
                Math.min(until, bounds(partition).lastStable()),
                record -> first.compareAndSet(null, record));
        return Optional.ofNullable(first.get());
    }

    @Override
    public Map<String, String> readCopierStore() {
        return hasCopierStore() ? Map.copyOf(store.reload()) : Map.of();
    }

    @Override
    public void writeCopierStore(long version, Map<String, String> changes) {
        CopierStore.open(copierClient(version), Admin.REPLICATION_FACTOR_DEFAULT)
                .update(() -> changes);
    }

    boolean hasSupportedLevel() {
        var request = DescribeFeaturesRequest.getDefaultInstance();
        return client.call(AdminServiceGrpc.getDescribeFeaturesMethod(), request)
                        .getFeatureLevel()
                >= FEATURE_LEVEL_MIN;
    }

    @Override
    public void addGaps(long version, Map<TopicPartition, OffsetGaps.Gap> added) {
        if (added.isEmpty()) {
            return;
        }
        CheckpointClient cluster = new CheckpointClient(copierClient(version));
        Tasks.inParallel(cluster.readTopics().getTopicsList(), topic -> {
            NavigableMap<Integer, OffsetGaps> gaps = StandbyConversions.fromProto(topic.getGapsList());
            for (int number = 0; number < topic.getPartitionsCount(); number++) {
                OffsetGaps.Gap gap = added.get(new TopicPartition(topic.getName(), number));
                if (gap != null) {
                    gaps.put(number, gaps.getOrDefault(number, OffsetGaps.NONE).endingWith(gap.from(), gap.until()));
                }
            }
            if (!gaps.isEmpty()) {
                cluster.setGaps(topic.getName(), Long.parseLong(topic.getId()), StandbyConversions.toProto(gaps));
            }
        });
    }

    private boolean hasCopierStore() {
        return describe().getTopicsList().stream()
                .anyMatch(topic -> topic.getName().equals(CopierStore.TOPIC));
    }

    @Override
    public void deleteTopic(long version, String name) {
        copierClient(version).admin().deleteTopic(name);
    }

    /** Closes only the client that this object has created. */
    @Override
    public void close() {
        if (copierClient != null) {
            copierClient.close();
        }
    }
}
