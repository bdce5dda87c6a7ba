package io.millrace.coordinator;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.TransactionCommand;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.group.state.GroupFixtures;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.GroupStateMachine;
import io.millrace.coordinator.group.state.GroupTable;
import io.millrace.coordinator.group.state.MemberSettings;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.share.group.ShareCommands;
import io.millrace.coordinator.share.group.ShareStateMachine;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.transaction.TransactionMessages;
import io.millrace.coordinator.transaction.state.Participants;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.coordinator.transaction.state.TransactionStateMachine;
import io.millrace.coordinator.transaction.state.TransactionTable;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.Authorizer;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import javax.management.JMException;
import javax.management.ObjectName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares what state machines charge with the live heap. An estimate may be up to twice as high, but not lower. */
@Tag("slow")
@Isolated
class StateEstimatesTest {
    /** For the noise of the measurement. */
    private static final double RATIO_MIN = 0.95;

    /** What a share group pays in advance for messages, members and receipts, which an idle one does not have. */
    private static final long SHARE_GROUP_RESERVE_BYTES = 19 << 10;

    private static final Owner OWNER = new Owner("User:alice", false);

    @ParameterizedTest
    @CsvSource({"1000, 500, 0", "20000, 1, 0", "100, 50, 4000"})
    void groupsWithOffsets(int groups, int partitions, int metadataLength) {
        assertEstimate("group with " + partitions + " offsets", StateEstimatesTest::newGroups, groups, i -> {
            var offsets = IntStream.range(0, partitions)
                    .mapToObj(partition -> GroupMessages.partitionOffset(
                            new PartitionKey(7, partition), "t", new OffsetAndMetadata(i, "m".repeat(metadataLength))))
                    .toList();
            return List.of(GroupFixtures.commit("orders-group-" + i, "", -1, offsets, true));
        });
    }

    @Test
    void members() {
        assertEstimate("member", StateEstimatesTest::newGroups, 10_000, i -> {
            var settings = new MemberSettings(
                    new TreeSet<>(Set.of("topic-" + i)), "", "", "", "", 1_000, 1_000, Optional.empty());
            return List.of(
                    GroupFixtures.heartbeat("group-" + i / 5, "member-" + i, 0, Optional.of(settings), Set.of()));
        });
    }

    @Test
    void markers() {
        assertEstimate(
                "marker",
                StateEstimatesTest::newGroups,
                20_000,
                i -> List.of(GroupFixtures.endTransaction("group-" + i, i, 1, true)));
    }

    @Test
    void idleTransactionalIds() {
        assertEstimate("id", StateEstimatesTest::newTransactions, 50_000, i -> {
            var producer = new ProducerIdentity(1_000_000L + i, (short) 0);
            return List.of(
                    init(i),
                    TransactionMessages.endCommand(idOf(i), producer, true, true, false, TransactionMessages.NO_SPARE));
        });
    }

    @Test
    void openTransactions() {
        assertEstimate("transaction", StateEstimatesTest::newTransactions, 20_000, i -> {
            var producer = new ProducerIdentity(1_000_000L + i, (short) 0);
            var participants = Participants.ofPartition(new PartitionKey(7, 0));
            return List.of(init(i), TransactionMessages.addCommand(idOf(i), producer, participants));
        });
    }

    @Test
    void shareGroups() {
        var topics = List.of(ShareCommands.subscribedTopic("jobs", 5, 1));
        assertEstimate(
                "share group",
                StateEstimatesTest::newShares,
                2_000,
                i -> List.of(
                        ShareCommands.heartbeat("workers-" + i, "member", topics, RunAs.NONE)
                                .build(),
                        ShareCommands.acquire("workers-" + i, "member", 5, 1, 0).build()));
    }

    private static String idOf(int checkpoint) {
        return "kafka-sink-0-" + checkpoint;
    }

    private static TransactionCommand init(int checkpoint) {
        return TransactionMessages.initCommand(idOf(checkpoint), 60_000, Optional.empty(), 1_000_000L + checkpoint);
    }

    private static GroupStateMachine newGroups() {
        var limits = new GroupStateMachine.Limits(100, 1_000_000, 0);
        return new GroupStateMachine(
                new GroupTable(), AssignorRegistry.builtIn(), Authorizer.ALLOW_ALL, limits, 0, 1L << 40);
    }

    private static TransactionStateMachine newTransactions() {
        var limits = TransactionStateMachine.Limits.withIdExpiration(1_000_000);
        return new TransactionStateMachine(new TransactionTable(), limits, 1, 0, 1L << 40);
    }

    private static ShareStateMachine newShares() {
        var machine = new ShareStateMachine(ShareLimits.DEFAULT, 1);
        machine.start(0, 1L << 40);
        return machine;
    }

    private static <C> void assertEstimate(
            String item, Supplier<CoordinatorStateMachine<C, ?, ?>> factory, int count, IntFunction<List<C>> commands) {
        AtomicReference<CoordinatorStateMachine<C, ?, ?>> machine = new AtomicReference<>(factory.get());
        for (int i = 0; i < count; i++) {
            commands.apply(i).forEach(command -> machine.get().handle(command, OWNER, 0));
        }
        long estimate = machine.get().capacities().stream()
                .mapToLong(Capacity::usedBytes)
                .sum();
        estimate -= machine.get() instanceof ShareStateMachine ? count * SHARE_GROUP_RESERVE_BYTES : 0;

        long withState = liveBytes();
        machine.set(factory.get());
        long measured = withState - liveBytes();

        System.out.printf("Each %s takes %d bytes, and counts as %d%n", item, measured / count, estimate / count);
        assertThat((double) estimate / measured).as(item).isBetween(RATIO_MIN, 2.0);
    }

    /** Returns the total of a class histogram. The heap's own figure includes garbage that a collection has left. */
    private static long liveBytes() {
        System.gc(); // It compacts the whole heap. The histogram's own collection can leave fillers, which it counts.
        try {
            String histogram = (String) ManagementFactory.getPlatformMBeanServer()
                    .invoke(
                            new ObjectName("com.sun.management:type=DiagnosticCommand"),
                            "gcClassHistogram",
                            new Object[] {new String[0]},
                            new String[] {String[].class.getName()});
            String text = histogram.strip();
            return Long.parseLong(text.substring(text.lastIndexOf(' ') + 1));
        } catch (JMException e) {
            throw new IllegalStateException(e);
        }
    }
}
