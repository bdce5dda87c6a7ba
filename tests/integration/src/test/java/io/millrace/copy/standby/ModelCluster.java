package io.millrace.copy.standby;

import static io.millrace.copy.CopyException.refuseIf;

import io.millrace.copy.CopyException;
import io.millrace.copy.log.LogBounds;
import io.millrace.partition.producer.Seal;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.StandbyConversions;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import io.millrace.protocol.v1.SealPartitionsRequest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;

/** A cluster in memory, with the real roles and seals. The leader of each write may have any earlier role. */
final class ModelCluster implements SwitchedCluster {
    /** A topic with one partition. {@code createdAt} is the oldest version of the role that its leader can have. */
    static final class ModelTopic {
        final UUID uuid;
        final int createdAt;
        final NavigableMap<Long, Integer> stored = new TreeMap<>();
        Seal seal = Seal.NONE;
        long end;

        ModelTopic(UUID uuid, int createdAt) {
            this.uuid = uuid;
            this.createdAt = createdAt;
        }

        NavigableMap<Long, Integer> readable() {
            NavigableMap<Long, Integer> records = new TreeMap<>(stored);
            records.keySet().removeIf(offset -> seal.discards(offset, offset + 1));
            return records;
        }
    }

    static final String UNFLUSHED = "unflushed";

    final Map<String, ModelTopic> topics = new TreeMap<>();
    final Map<String, String> store = new TreeMap<>();
    private final List<ClusterRole> roles = new ArrayList<>(List.of(ClusterRole.INITIAL));
    private final String id;
    private final Random random;
    private final Runnable beforeCall;

    ModelCluster(String id, Random random, Runnable beforeCall) {
        this.id = id;
        this.random = random;
        this.beforeCall = beforeCall;
    }

    ClusterRole role() {
        return roles.get(roles.size() - 1);
    }

    ModelTopic topic(String name) {
        return Optional.ofNullable(topics.get(name)).orElseThrow(() -> new CopyException("unknown topic"));
    }

    ModelTopic create(String name) {
        return topics.computeIfAbsent(name, added -> new ModelTopic(new UUID(random.nextLong(), 1), roles.size() - 1));
    }

    boolean admits(ModelTopic topic, long writerVersion, boolean mayBeStale) {
        boolean isStale = mayBeStale && random.nextBoolean();
        return topic.seal.admits(
                isStale ? roles.get(random.nextInt(topic.createdAt, roles.size())) : role(), writerVersion);
    }

    private void call(long version) {
        beforeCall.run();
        refuseIf(version != role().version(), "the role has changed");
    }

    @Override
    public String address() {
        return id;
    }

    @Override
    public DescribeStandbyResponse describe() {
        beforeCall.run();
        var status = DescribeStandbyResponse.newBuilder().setClusterId(id).setRole(StandbyConversions.toProto(role()));
        topics.forEach((name, topic) -> status.addTopicsBuilder()
                .setName(name)
                .setId(topic.uuid.getMostSignificantBits())
                .setUuid(topic.uuid.toString())
                .setPartitions(1));
        return status.build();
    }

    @Override
    public void changeRole(ClusterRole next) {
        beforeCall.run();
        if (!next.equals(role())) {
            role().refusalOf(next).ifPresent(problem -> refuseIf(true, problem));
            roles.add(next);
        }
    }

    @Override
    public Map<TopicPartition, LogBounds> seal(long version, List<SealPartitionsRequest.Target> targets) {
        Map<TopicPartition, LogBounds> sealed = new LinkedHashMap<>();
        for (SealPartitionsRequest.Target target : targets) {
            call(version);
            ModelTopic topic = topic(target.getTopic());
            topic.seal = topic.seal.next(
                    version,
                    Seal.NO_CHECKPOINT,
                    List.of(new DiscardedRange(target.getDiscardFrom(), target.getSkipTo())),
                    0);
            topic.end = Math.max(topic.end, target.getSkipTo());
            TopicPartition partition = StandbyMessages.partitionOf(target);
            sealed.put(partition, bounds(partition));
        }
        return sealed;
    }

    @Override
    public Map<TopicPartition, LogBounds> sealAndEndTransactions(
            long version, List<SealPartitionsRequest.Target> targets) {
        return seal(version, targets);
    }

    @Override
    public LogBounds bounds(TopicPartition partition) {
        long end = topic(partition.topic()).end;
        return new LogBounds(0, end, end);
    }

    @Override
    public Set<String> compactedTopics() {
        return Set.of();
    }

    @Override
    public Map<String, String> readCopierStore() {
        beforeCall.run();
        return new TreeMap<>(store);
    }

    @Override
    public void writeCopierStore(long version, Map<String, String> changes) {
        call(version);
        store.putAll(changes);
        store.values().removeIf(String::isEmpty);
    }

    @Override
    public void addGaps(long version, Map<TopicPartition, OffsetGaps.Gap> gaps) {
        call(version);
    }

    @Override
    public void deleteTopic(long version, String name) {
        call(version);
        topics.remove(name);
    }

    @Override
    public Set<String> unflushedTopics() {
        return Set.of(UNFLUSHED);
    }

    @Override
    public Optional<StoredRecord> firstRecord(TopicPartition partition, long from, long until) {
        return topic(partition.topic()).readable().subMap(from, until).entrySet().stream()
                .findFirst()
                .map(it -> new StoredRecord(it.getKey(), it.getValue(), null, null, List.of()));
    }
}
