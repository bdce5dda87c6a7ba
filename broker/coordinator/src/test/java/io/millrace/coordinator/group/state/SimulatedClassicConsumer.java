package io.millrace.coordinator.group.state;

import com.google.protobuf.ByteString;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicFixtures;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.coordinator.group.classic.ConsumerProtocol;
import io.millrace.coordinator.group.classic.ConsumerProtocol.AssignedTopic;
import io.millrace.protocol.PartitionKey;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;

/** A classic member, eager or cooperative, in a group with KIP-848 members. */
final class SimulatedClassicConsumer extends SimulatedConsumer {
    private final SimulatedMembers group;
    private final Random random;
    private final String name;
    private final boolean cooperative;
    private int generation;
    private int knownTopics;
    private int lastRequest;
    private long nextMillis;
    private Runnable next = this::join;

    SimulatedClassicConsumer(SimulatedMembers group, Random random, String name) {
        this.group = group;
        this.random = random;
        this.name = name;
        this.cooperative = random.nextBoolean();
    }

    @Override
    void begin() {
        group.every(() -> 100 + random.nextInt(100), () -> {
            if (isRunning() && group.now() >= nextMillis) {
                next.run();
            }
        });
    }

    private boolean isRunning() {
        return alive && group.now() >= pausedUntil;
    }

    @Override
    boolean isProcessing(PartitionKey partition) {
        return isRunning() && positions.containsKey(partition) && group.isClassicMember(id);
    }

    @Override
    void leave() {
        alive = false;
        group.send(GroupFixtures.classic(SimulatedMembers.GROUP, ClassicMessages.leave(List.of(self()))), reply -> {});
    }

    private ClassicCommand.Identity self() {
        return ClassicMessages.identity(id, "");
    }

    private void join() {
        if (!cooperative) {
            positions.clear();
        }
        var source = id.isEmpty() ? ClassicCommand.IdSource.OFFERED : ClassicCommand.IdSource.CLIENT;
        id = id.isEmpty() ? name + "-" + lastRequest : id;
        knownTopics = group.topics().all().size();
        byte[] topics = ConsumerProtocol.writeSubscription(group.topics().all().stream()
                        .map(TopicsSnapshot.Topic::name)
                        .toList())
                .toByteArray();
        byte[] owned = encode(new TreeSet<>(positions.keySet())).toByteArray();
        ByteString metadata = ByteString.copyFrom(ByteBuffer.allocate(topics.length + owned.length)
                .put(topics)
                .put(owned, 2, owned.length - 2)
                .putShort(0, (short) 2)
                .flip());
        var member = ClassicFixtures.member(
                id,
                "",
                "",
                "",
                SimulatedMembers.SESSION,
                SimulatedMembers.REBALANCE,
                List.of(ClassicFixtures.protocol("p", metadata)));
        after(SimulatedMembers.SESSION, this::join);
        call(
                ClassicFixtures.join(member, source, "consumer", true),
                reply -> sync(GroupFixtures.expect(reply, ClassicReply.Joined.class)));
    }

    private void sync(ClassicReply.Joined joined) {
        if (joined.getGeneration() < generation) {
            return;
        }
        generation = joined.getGeneration();
        call(ClassicFixtures.sync(self(), generation, "", "", assign(joined.getMembersList())), reply -> {
            Set<PartitionKey> assigned = decode(ConsumerProtocol.assignment(
                    GroupFixtures.expect(reply, ClassicReply.Synced.class).getAssignment()));
            group.rebalances++;
            assigned.forEach(partition -> positions.putIfAbsent(partition, 0L));
            if (assigned.containsAll(positions.keySet())) {
                poll();
            } else {
                after(random.nextInt(1_500), () -> {
                    positions.keySet().retainAll(assigned);
                    join();
                });
            }
        });
    }

    /** Withholds the partitions that another member still owns. */
    private Map<String, ByteString> assign(List<ClassicReply.Subscription> members) {
        Map<PartitionKey, String> owners = new HashMap<>();
        members.forEach(member -> decode(ConsumerProtocol.owned(member.getMetadata()))
                .forEach(partition -> owners.put(partition, member.getMemberId())));
        Map<String, ByteString> assignments = new HashMap<>();
        for (ClassicReply.Subscription member : members) {
            assignments.put(
                    member.getMemberId(),
                    encode(group.partitions.stream()
                            .filter(it -> it.partition() % members.size() == members.indexOf(member))
                            .filter(it -> owners.getOrDefault(it, member.getMemberId())
                                    .equals(member.getMemberId()))
                            .toList()));
        }
        return assignments;
    }

    private void poll() {
        for (PartitionKey partition : new TreeSet<>(positions.keySet())) {
            long position = group.now();
            group.processed(partition, position);
            var offset = GroupMessages.partitionOffset(partition, "t", new OffsetAndMetadata(position, id));
            group.send(
                    GroupFixtures.kafkaCommit(
                            GroupFixtures.commit(SimulatedMembers.GROUP, id, generation, List.of(offset), false), ""),
                    reply -> {});
        }
        after(700, knownTopics == group.topics().all().size() ? this::poll : this::join);
        call(ClassicFixtures.heartbeat(self(), generation), reply -> {});
    }

    private void after(long millis, Runnable action) {
        nextMillis = group.now() + millis;
        next = action;
    }

    /** A join has no generation, so the protocol assumes that it does not arrive after the member's next request. */
    private void call(ClassicCommand command, Consumer<ClassicReply> onSuccess) {
        int request = ++lastRequest;
        group.send(
                GroupFixtures.classic(SimulatedMembers.GROUP, command),
                () -> request == lastRequest || !command.hasJoin(),
                response -> {
                    if (request != lastRequest || !isRunning() || !response.hasClassic()) {
                        return;
                    }
                    lastRequest++;
                    if (response.getClassic().hasStatus()
                            && response.getClassic().getStatus() != ClassicError.NONE) {
                        if (response.getClassic().getStatus() != ClassicError.REBALANCE_IN_PROGRESS) {
                            positions.clear();
                        }
                        id = response.getClassic().getStatus() == ClassicError.UNKNOWN_MEMBER_ID ? "" : id;
                        after(0, this::join);
                    } else {
                        onSuccess.accept(response.getClassic());
                    }
                });
    }

    private ByteString encode(Collection<PartitionKey> partitions) {
        return ConsumerProtocol.writeAssignment(partitions.stream()
                .map(it -> new AssignedTopic(
                        group.topics().withId(it.topicId()).orElseThrow().name(), List.of(it.partition())))
                .toList());
    }

    private Set<PartitionKey> decode(Optional<List<AssignedTopic>> topics) {
        return new TreeSet<>(ClassicMembership.partitions(topics.orElse(List.of()), group.topics())
                .toList());
    }
}
