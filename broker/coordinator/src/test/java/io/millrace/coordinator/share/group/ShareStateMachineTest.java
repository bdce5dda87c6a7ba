package io.millrace.coordinator.share.group;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;
import static io.millrace.coordinator.share.protocol.ShareMessages.rejected;
import static io.millrace.coordinator.share.protocol.ShareMessages.reply;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Maps;
import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareCommand.Action;
import io.millrace.coordinator.format.SharePortableState;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredDeadLetterTask;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.InvariantViolation;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.Roles;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.share.ShareCoordinator;
import io.millrace.coordinator.share.protocol.Lease;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.protocol.ShareMessages;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.coordinator.share.scan.FailedExpressions;
import io.millrace.coordinator.share.state.GroupMemory;
import io.millrace.coordinator.share.state.RangeEncoding;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.errors.ApiException;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.standby.ClusterRole.Kind;
import io.millrace.protocol.v1.DeadLetterTask;
import io.millrace.protocol.v1.ShareGroupPartition;
import io.millrace.protocol.v1.ShareGroupSummary;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests one group on one partition. Effects complete at once, except for scans at the end of the log. */
class ShareStateMachineTest {
    private static final PartitionKey PARTITION = new PartitionKey(5, 0);
    private static final long DEAD_LETTER_TOPIC = 6;

    private final List<StoredShareMessage> topic = new ArrayList<>();
    private final List<ShareEffect.FailedMessage> deadLetters = new ArrayList<>();
    private final List<KeyedRecord<StoredShareRecord>> log = new ArrayList<>();
    private final List<Effect> effects = new ArrayList<>();
    private final List<StateChange.Completion<ShareReply>> completions = new ArrayList<>();
    private ShareStateMachine machine = new ShareStateMachine(ShareLimits.DEFAULT, 1);
    private long now = 1;
    private long logStart;
    private boolean hasMessageGroups;
    /** The attempts at the dead letter of this offset are collected instead of completed. */
    private long unwritable = -1;

    private final List<ShareEffect.WriteDeadLetters> stalled = new ArrayList<>();
    private final List<ShareResult.ExpressionFailure> failures = new ArrayList<>();
    private Owner caller = Owner.NONE;

    @Test
    void standbyKeepsLeasesUntilTheCopierReplacesTheGroup() {
        join(Map.of());
        produce(0, 3);
        assertThat(acquire("a", 3)).hasSize(3);
        collect(machine.metadataChanged(Roles.of(Kind.STANDBY, 1), now));
        int records = log.size();
        advance(2 * ShareGroup.UNUSED_MILLIS_MAX);
        var copy = send(command("g").setReadCopy(true)).getExported().getState().toBuilder();
        assertThat(log).hasSize(records);

        send(command("g").setNonce("copy").setWriteCopy(copy.removeMessages(1)));
        assertThat(send(command("g").setReadCopy(true)).getExported().getState().getMessagesCount())
                .isEqualTo(2);
        failOver();
        assertThat(acquire("b", 3)).containsExactly(0L, 2L);
    }

    @Test
    void failingFilterIsUnhealthyForAnHourUnlessOnlyAFieldIsMissing() {
        join(Map.of("filter", "int(headers.level) > 5"));
        failures.add(new ShareResult.ExpressionFailure(0, "filter", "missing", true));
        produce(0, 1);
        acquire("a", 1);
        advance(5_000);
        assertThat(describe("g").getExpressionFailuresCount()).isEqualTo(1);
        assertThat(machine.load().groupsWithFailingExpressions()).isEmpty();

        failures.add(new ShareResult.ExpressionFailure(1, "filter", "not a number", false));
        failures.add(new ShareResult.ExpressionFailure(2, "filter", "missing", true));
        produce(0, 2);
        acquire("a", 2);
        advance(5_000);
        assertThat(machine.load().groupsWithFailingExpressions()).containsExactly("g");

        advance(FailedExpressions.UNHEALTHY_MILLIS);
        assertThat(machine.load().groupsWithFailingExpressions()).isEmpty();
        assertThat(describe("g").getExpressionFailuresList())
                .extracting(ShareReply.FailedExpression::getSummary)
                .extracting(it -> it.getCount() + " " + it.getLastError() + " at " + it.getOffset())
                .containsExactly("2 missing at 2", "1 not a number at 1");
    }

    @Test
    void authorOfAnExpressionIsStoredOnlyFromFeatureLevel7() {
        var eve = CommonMessages.encode(new Owner("User:eve", false));
        var alter = ShareCommands.alter("g", Map.of("filter", "true"));
        alter.getAlterBuilder().setRunAs(eve);

        collect(machine.metadataChanged(metadataAtLevel(6), now));
        send(alter);
        assertThat(describe("g").getExpressionAuthors().getBySettingMap()).isEmpty();

        collect(machine.metadataChanged(metadataAtLevel(7), now));
        send(alter);
        assertThat(describe("g").getExpressionAuthors().getBySettingMap()).isEqualTo(Map.of("filter", eve));
    }

    private static ClusterMetadata metadataAtLevel(int featureLevel, TopicMetadata... topics) {
        ClusterMetadata empty = ClusterMetadata.EMPTY;
        return new ClusterMetadata(
                empty.clusterId(),
                0,
                empty.controllerId(),
                empty.brokers(),
                empty.draining(),
                new TreeMap<>(Maps.uniqueIndex(List.of(topics), TopicMetadata::name)),
                empty.brokerSettings(),
                false,
                empty.quorum(),
                empty.security(),
                featureLevel,
                empty.members(),
                empty.role(),
                0);
    }

    @Test
    void partlyRejectedHeartbeatRecordsItsConsumer() {
        RunAs eve = new RunAs(new Owner("User:eve", false), "127.0.0.1", "password");
        var topics =
                List.of(ShareCommands.subscribedTopic("t", 5, 1), ShareCommands.subscribedTopic("huge", 7, 100_000));

        var decision =
                machine.handle(ShareCommands.heartbeat("g", "a", topics, eve).build(), eve.owner(), now);

        assertThat(decision.reply()).matches(ShareReply::hasRejected);
        assertThat(decision.change().effects()).extracting(Effect::tenant).containsExactly("User:eve");
    }

    @Test
    void idlePartitionsOfALargeTopicAreNotScannedRepeatedly() {
        var topics = List.of(ShareCommands.subscribedTopic("t", 5, 1_100));
        RunAs consumer = new RunAs(caller, "127.0.0.1", "password");
        var joined = machine.handle(
                ShareCommands.heartbeat("g", "a", topics, consumer).build(), caller, now);
        List<Effect> scans = new ArrayList<>(joined.change().effects());
        scans.addAll(machine.handle(ShareCommands.acquire("g", "a", 5, 1, 0).build(), caller, now)
                .change()
                .effects());

        for (int round = 0; round < 2; round++) { // the lookup of the start, and the first scan
            List<Effect> ended = List.copyOf(scans);
            scans.clear();
            for (Effect scan : ended) {
                var nothing = new ShareResult.Scanned("g", ((ShareEffect.Scan) scan).id(), List.of(), 0, 0);
                scans.addAll(machine.effectEnded(nothing, now).effects());
            }
        }

        assertThat(scans).hasSize(1_100).allMatch(Effect::isLongPoll);
    }

    @Test
    void restoredGroupRunsAsThePrincipalThatAltersIt() {
        restore(0, List.of());
        caller = new Owner("User:eve", false);

        send(ShareCommands.alter("g", Map.of("ttl.ms", "1")));

        assertThat(effects).extracting(Effect::tenant).containsExactly("User:eve");
    }

    @Test
    void onlyAGroupWithoutPositionsExpiresAndAFailoverKeepsItsAge() {
        join(Map.of());
        send(ShareCommands.alter("unused", Map.of()));
        advance(ShareGroup.UNUSED_MILLIS_MAX - 5_000);
        failOver();
        assertThat(send(ShareCommands.describe("unused"))).matches(ShareReply::hasDescribed);
        advance(5_000);
        assertThat(send(ShareCommands.describe("unused"))).matches(ShareReply::hasRejected);
        advance(ShareGroup.UNUSED_MILLIS_MAX);
        assertThat(send(ShareCommands.describe("g"))).matches(ShareReply::hasDescribed);
        assertThat(machine.capacities().get(0).used() / GroupMemory.GROUP_BYTES).isOne();
    }

    @Test
    void groupOfAQueueThatWasNeverReadKeepsItsSettingsUntilTheTopicIsDeleted() {
        var topic = new TopicMetadata("jobs", 5, new UUID(0, 5), 1, List.of(List.of(1)));
        collect(machine.metadataChanged(withTopics(Map.of("jobs", topic)), now));
        send(ShareCommands.alter("jobs", Map.of("lease.ms", "600000")));

        advance(2 * ShareGroup.UNUSED_MILLIS_MAX);
        assertThat(groupNames()).containsExactly("jobs");

        collect(machine.metadataChanged(withTopics(Map.of()), now));
        advance(ShareGroup.UNUSED_MILLIS_MAX);
        assertThat(groupNames()).isEmpty();
    }

    private static ClusterMetadata withTopics(Map<String, TopicMetadata> topics) {
        return new ClusterMetadata(
                Optional.empty(), 0, OptionalInt.empty(), new TreeMap<>(), new TreeSet<>(), new TreeMap<>(topics), 9);
    }

    @Test
    void principalTracksNineTenthsOfTheMessagesAndKeepsItsLeasesAfterAFailover() {
        Owner bob = new Owner("User:bob", false);
        caller = bob;
        IntStream.rangeClosed(1, 12_500).forEach(key -> produce(key, 16)); // too few messages of a key for a lane
        join(Map.of("ordering", "key"));
        assertThat(acquire("a", 1)).containsExactly(0L);
        while (!acquire("b", 1_000).isEmpty()) {}
        assertThat(machine.load().tracked()).isEqualTo(180_000);
        failOver();
        caller = new Owner("User:eve", false);
        send(ShareCommands.leave("g", "a"));
        assertThat(settle("a", Action.REJECT, 0)).isFalse();
        caller = bob;
        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isTrue();
    }

    @Test
    void failingMessageBlocksOnlyItsKeyAndMemoryIsBounded() {
        produce(1, 100_001);
        produce(2, 1);
        produce(1, 100_000);
        join(Map.of("ordering", "key"));
        assertThat(acquire("a", 10)).containsExactly(0L, 100_001L);
        settle("a", Action.RELEASE, 0);
        assertThat(acquire("b", 10)).isEmpty();
        assertThat(machine.load().tracked()).isLessThan(2 * ShareLimits.DEFAULT.readAhead());
        advance(1_000);
        assertThat(acquire("b", 10)).containsExactly(0L);
        settle("b", Action.ACKNOWLEDGE, 0);
        assertThat(acquire("b", 10)).containsExactly(1L);
    }

    @Test
    void failingDeadLetterTopicDoesNotStopTheQueue() {
        stallFirstDeadLetter(30_001, ShareResult.FailureScope.TARGET);
        for (int rejected = 0; rejected < 30_000; ) {
            List<Long> offsets = acquire("a", 1_000);
            assertThat(offsets).isNotEmpty();
            rejected += offsets.size();
            send(ShareCommands.settle("g", "a", ShareCommands.leaseAction(PARTITION, offsets, Action.REJECT)));
        }
        assertThat(deadLetters).isEmpty();
        assertThat(progress().getSummary().getBacklog()).isEqualTo(30_001);
    }

    @Test
    void unwritableDeadLetterBlocksOnlyItselfAndStaysSkipped() {
        stallFirstDeadLetter(2, ShareResult.FailureScope.RECORD);
        acquire("a", 1);
        settle("a", Action.REJECT, 1);
        assertThat(deadLetters).extracting(letter -> letter.location().offset()).containsExactly(1L);

        collect(machine.skip(stalled.get(0), 0, now));
        failOver();
        assertThat(machine.isPending(stalled.get(0), 0)).isFalse();
        assertThat(progress()).isEqualTo(finishedAt(2, 1, 1));
    }

    private void stallFirstDeadLetter(int messages, ShareResult.FailureScope scope) {
        unwritable = 0;
        produce(0, messages);
        join(Map.of());
        acquire("a", 1);
        settle("a", Action.REJECT, 0);
        send(new ShareResult.DeadLettersFailed("g", stalled.get(0).id(), scope));
    }

    @Test
    void recordIsNeededUntilItsDeadLetterIsWrittenAndNotAfterARedrive() {
        unwritable = 1;
        produce(0, 3);
        join(Map.of());
        acquire("a", 3);
        assertThat(firstNeeded("g", PARTITION)).containsExactly(0L);

        settle("a", Action.ACKNOWLEDGE, 0);
        settle("a", Action.REJECT, 1);
        settle("a", Action.ACKNOWLEDGE, 2);
        assertThat(firstNeeded("g", PARTITION)).containsExactly(1L);

        deadLetters.addAll(stalled.get(0).messages());
        send(new ShareResult.DeadLettersWritten("g", stalled.get(0).id(), Set.of()));
        send(ShareCommands.resolveDeadLetters("g", 5, DEAD_LETTER_TOPIC, 1, true));
        assertThat(acquire("a", 1)).containsExactly(1L);
        int records = log.size();
        assertThat(firstNeeded("g", PARTITION)).containsExactly(3L);
        assertThat(log).hasSize(records);
    }

    @Test
    void onlyAnIntactGroupOfAPrimaryReportsFinishedRecordsOfItsOwnPartitions() {
        produce(0, 1);
        join(Map.of());
        acquire("a", 1);
        settle("a", Action.ACKNOWLEDGE, 0);
        joinWithKafka("undecided");

        assertThat(firstNeeded("g", PARTITION)).containsExactly(1L);
        assertThat(firstNeeded("missing", PARTITION)).isEmpty();
        assertThat(firstNeeded("undecided", PARTITION)).isEmpty();
        assertThat(firstNeeded("g", new PartitionKey(5, 1))).isEmpty();
        assertThat(firstNeeded("g", new PartitionKey(7, 0))).isEmpty();
        collect(machine.metadataChanged(Roles.of(Kind.STANDBY, 1), now));
        assertThat(firstNeeded("g", PARTITION)).isEmpty();

        log.add(new KeyedRecord<>(
                "g", StoredShareRecord.newBuilder().setDamaged(true).build()));
        failOver();
        assertThat(firstNeeded("g", PARTITION)).isEmpty();
    }

    private Collection<Long> firstNeeded(String group, PartitionKey partition) {
        return send(ShareCommands.findFinished(group, partition))
                .getFinished()
                .getOffsetsMap()
                .values();
    }

    @Test
    void defaultRetriesOutlastAnOutageOfTenMinutes() {
        produce(1, 1);
        join(Map.of());
        for (int second = 0; second < 600; second++) {
            acquire("a", 1).forEach(offset -> settle("a", Action.RELEASE, offset));
            advance(1_000);
        }
        assertThat(deadLetters).isEmpty();
        advance(60_000);
        assertThat(acquire("a", 1)).containsExactly(0L);
    }

    @Test
    void retriesBackOffAcrossFailoversAndEndInOneDeadLetter() {
        produce(1, 1);
        join(Map.of("max.retries", "3"));
        for (long backoff : List.of(1_000, 2_000, 4_000)) {
            assertThat(acquire("a", 1)).containsExactly(0L);
            settle("a", Action.RELEASE, 0);
            failOver();
            advance(backoff - 1);
            assertThat(acquire("a", 1)).isEmpty();
            advance(1);
        }
        acquire("a", 1);
        settle("a", Action.RELEASE, 0);
        assertThat(deadLetters)
                .extracting(ShareEffect.FailedMessage::retryCount)
                .containsExactly(3);
        assertThat(progress()).isEqualTo(finishedAt(1, 1, 0));
        assertThat(ShareSettings.DEFAULT.backoffAfter(1_000)).isEqualTo(60_000);
    }

    @ParameterizedTest
    @CsvSource({"release,1", "release,4", "hang,1", "hang,4", "crash,1", "crash,4"})
    void badMessageIsTheOnlyDeadLetter(String failure, String retries) {
        produce(0, 100);
        join(Map.of("max.retries", retries));
        String member = "a";
        for (int round = 0; round < 1_000 && progress().getSummary().getStartOffset() < 100; round++) {
            List<Long> held = new ArrayList<>();
            while (held.addAll(acquire(member, 30))) {} // the consumer prefetches all that it can get
            for (long offset : held) {
                if (!held.contains(50L) || failure.equals("release")) {
                    settle(member, held.contains(50L) ? Action.RELEASE : Action.ACKNOWLEDGE, offset);
                }
            }
            member = failure.equals("crash") ? "a" + round : member;
            advance(30_000);
        }

        assertThat(deadLetters).extracting(letter -> letter.location().offset()).containsExactly(50L);
        assertThat(progress()).isEqualTo(finishedAt(100, 1, 0));
    }

    @Test
    void waitingRequestsGetTheirLeasesInTheEventThatTracksTheMessages() {
        join(Map.of());
        var first = await(request("a", 1));
        var second = await(request("b", 5));
        var scan = (ShareEffect.Scan) effects.remove(0);
        produce(0, 3);

        var change = machine.effectEnded(new ShareResult.Scanned("g", scan.id(), topic, 3, 0), now);

        completions.addAll(change.completions());
        assertThat(first.get()).containsExactly(0L);
        assertThat(second.get()).containsExactly(1L, 2L);
        assertThat(change.effects()).filteredOn(Effect::isReadOnly).hasSize(1);
    }

    @Test
    void requestsThatTheirSendersHaveGivenUpGetNoLeases() {
        join(Map.of());
        var left = await(request("left", 1));
        send(ShareCommands.leave("g", "left"));
        var disconnected = await(ShareCommands.acquire("g", "kafka", 5, 1, 7));
        send(ShareCommands.endSession("g", "kafka", 7, true));
        var onDeadBroker = await(pipelined("moved", 1L << 40));
        var oldest = await(pipelined("moved", 2));
        var lostWithItsConnection = await(pipelined("moved", 3, 2L));
        var repeated = await(pipelined("moved", 3, 2L));

        produce(0, 10);
        completeScans();

        assertThat(List.of(left, disconnected, onDeadBroker, lostWithItsConnection))
                .allMatch(request -> request.get().isEmpty());
        assertThat(oldest.get()).containsExactly(0L);
        assertThat(repeated.get()).containsExactly(1L);
        assertThat(machine.load().leased()).isEqualTo(2);
    }

    private static ShareCommand.Builder pipelined(String member, long requestId, Long... inFlight) {
        ShareCommand.Builder command = request(member, 1);
        command.getAcquireBuilder().setRequestId(requestId).addAllRequestsInFlight(List.of(inFlight));
        return command;
    }

    @Test
    void settlementAcquiresTheNextMessageAfterTheWaitingRequests() {
        produce(1, 3);
        join(Map.of("ordering", "key", "retry.backoff.ms", "0"));
        acquire("a", 1);
        assertThat(settleAndAcquire("a", Action.ACKNOWLEDGE, 0)).containsExactly(1L);

        var waiting = await(request("b", 1));
        assertThat(settleAndAcquire("a", Action.RELEASE, 1)).isEmpty();
        assertThat(waiting.get()).containsExactly(1L);
    }

    private List<Long> settleAndAcquire(String member, Action action, long offset) {
        var command = ShareCommands.settle("g", member, ShareCommands.leaseAction(PARTITION, List.of(offset), action));
        command.getSettleBuilder().setAcquire(request(member, 1).getAcquire());
        return offsetsOf(send(command).getSettled().getAcquired());
    }

    @Test
    void keyRunsShareWhatTheFirstMessagesOfAllKeysLeave() {
        produce(1, 10);
        produce(2, 10);
        produce(3, 1);
        join(Map.of("ordering", "key"));

        assertThat(acquireRuns("a", 7)).containsExactly("0#1", "+1#1", "+2#1", "10#1", "+11#1", "+12#1", "20#1");
        assertThat(acquireRuns("b", 7)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"max.retries,0", "ttl.ms,3600000", "fairness.max.leases,8"})
    void someSettingsExcludeKeyRuns(String name, String value) {
        produce(1, 10);
        join(Map.of("ordering", "key", "fairness.key", "key", name, value));

        assertThat(acquireRuns("a", 7)).containsExactly("0#1");
    }

    @Test
    void memberWithTheFewestLeasesGetsTheNextMessage() {
        join(Map.of());
        var first = await(pipelined("a", 1));
        var second = await(pipelined("a", 2, 1L));
        var idle = await(pipelined("b", 1));

        produce(0, 2);
        completeScans();

        assertThat(List.of(first.get(), second.get(), idle.get())).containsExactly(List.of(0L), List.of(), List.of(1L));
    }

    @Test
    void waitingConsumersOfKeyRunsShareTheKeys() {
        join(Map.of("ordering", "key"));
        var requests = Stream.of("a", "b").map(member -> {
            ShareCommand.Builder command = request(member, 100);
            command.getAcquireBuilder().setAcceptsKeyRuns(true);
            return await(command);
        });
        var leases = requests.toList();

        produce(1, 2);
        produce(2, 2);
        completeScans();

        assertThat(leases.get(0).get()).containsExactly(0L, 1L);
        assertThat(leases.get(1).get()).containsExactly(2L, 3L);
    }

    @Test
    void requestsThatArriveOutOfOrderAllWait() {
        join(Map.of());
        var second = await(pipelined("a", 2, 1L));
        var first = await(pipelined("a", 1));

        produce(0, 2);
        completeScans();

        assertThat(List.of(second.get(), first.get())).containsExactly(List.of(0L), List.of(1L));
    }

    @Test
    void failureInAKeyRunReturnsTheRestWithoutUsingARetry() {
        produce(1, 4);
        join(Map.of("ordering", "key", "retry.backoff.ms", "0"));
        acquireRuns("a", 10);
        failOver();

        assertThat(settle("a", Action.ACKNOWLEDGE, 1)).as("before offset 0").isFalse();
        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isTrue();
        assertThat(settle("a", Action.RELEASE, 1)).isTrue();
        assertThat(settle("a", Action.ACKNOWLEDGE, 2)).isFalse();

        assertThat(acquireRuns("b", 10)).containsExactly("1#2");
        settle("b", Action.ACKNOWLEDGE, 1);
        assertThat(acquireRuns("b", 10)).containsExactly("2#1", "+3#1");
    }

    @Test
    void expiryEndsTheRenewedLeasesOfItsKeyRunToo() {
        produce(1, 2);
        join(Map.of("ordering", "key", "retry.backoff.ms", "0"));
        acquireRuns("a", 10);
        advance(20_000);
        settle("a", Action.RENEW, 1);
        advance(10_000);

        assertThat(settle("a", Action.ACKNOWLEDGE, 1)).isFalse();
        assertThat(acquireRuns("b", 10)).containsExactly("0#2");
        settle("b", Action.ACKNOWLEDGE, 0);
        assertThat(acquireRuns("b", 10)).containsExactly("1#2");
    }

    @Test
    void oneBusyConsumerIsDrainedForALastAttempt() {
        produce(0, 100);
        join(Map.of("max.retries", "1", "retry.backoff.ms", "0"));
        acquire("a", 2);
        acquire("b", 1);
        settle("a", Action.RELEASE, 0);

        assertThat(acquire("a", 1)).isEmpty();
        assertThat(acquire("b", 1)).containsExactly(3L);
        var waiting = await(request("a", 10));
        settle("a", Action.ACKNOWLEDGE, 1);
        assertThat(waiting.get()).containsExactly(0L);
        failOver();
        assertThat(acquire("a", 10)).isEmpty();
        settle("a", Action.ACKNOWLEDGE, 0);
        assertThat(acquire("a", 10)).hasSize(10);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void retryOfAMessageThatFailedAloneDrainsNoConsumer(boolean kafka) {
        produce(0, 5);
        join(Map.of("max.retries", "1", "retry.backoff.ms", "0"));
        acquire("a", 3);
        var command = ShareCommands.settle(
                "g",
                "a",
                ShareCommands.leaseAction(PARTITION, List.of(1L), Action.RELEASE)
                        .setFailedAlone(!kafka));
        command.getSettleBuilder().addActions(ShareCommands.leaseAction(PARTITION, List.of(2L), Action.ACKNOWLEDGE));
        send(command.setKafka(kafka));
        failOver();

        assertThat(acquire("a", 10)).containsExactly(1L, 3L, 4L);
    }

    /**
     * The worker has asked four brokers. It takes two thirds of a lease for each job, and never gets the last response.
     */
    @Test
    void leasesThatWaitInAKafkaConsumerStartWhenItGetsToThem() {
        produce(0, 10);
        join(Map.of());
        acquire("a", 0);
        IntStream.rangeClosed(1, 4).forEach(session -> send(ShareCommands.acquire("g", "a", 5, 1, session)));

        for (long offset : List.of(2L, 0L, 1L, 4L)) {
            send(ShareCommands.acquire("g", "a", 5, offset == 4 ? 1 : 0, 1));
            advance(20_000);
            var accept = ShareCommands.leaseAction(PARTITION, List.of(offset), Action.ACKNOWLEDGE);
            assertThat(send(ShareCommands.settle("g", "a", accept).setKafka(true))
                            .getSettled()
                            .getNotLeased(0)
                            .getOffsetsList())
                    .isEmpty();
        }

        advance(10_000);
        assertThat(progress().getSummary().getDelayed()).isOne();
    }

    @Test
    void onlyAFailoverRestartsALeaseAndAChangeOfSettingsDoesNot() {
        produce(0, 3);
        join(Map.of());
        acquire("a", 3);
        advance(20_000);
        failOver();
        advance(20_000);
        settle("a", Action.RENEW, 2);
        send(ShareCommands.alter("g", Map.of("lease.ms", "60000")));

        advance(9_999);
        assertThat(progress().getSummary().getLeased()).isEqualTo(3);
        advance(1);
        assertThat(progress().getSummary().getLeased()).isOne();
    }

    @Test
    void changeOfSettingsKeepsTheDeadlineOfALeasedRange() {
        produce(0, 3);
        join(Map.of());
        acquire("a", 3);
        advance(20_000);
        send(ShareCommands.alter("g", Map.of("ordering", "key")));

        advance(9_999);
        assertThat(progress().getSummary().getLeased()).isEqualTo(3);
        advance(1);
        assertThat(progress().getSummary().getLeased()).isZero();
    }

    @Test
    void settlingAPartOfARangeKeepsTheLeaseOfTheRest() {
        produce(0, 10);
        join(Map.of("retry.backoff.ms", "0"));
        acquire("a", 6);
        advance(20_000);
        send(ShareCommands.settle(
                "g", "a", ShareCommands.leaseAction(PARTITION, List.of(4L, 1L, 1L, 1L, 1L, 2L), Action.ACKNOWLEDGE)));
        advance(10_000);

        assertThat(acquire("b", 4)).containsExactly(0L, 3L, 5L, 6L);
        var before = snapshotWithSingleMessages();
        failOver();
        assertThat(snapshotWithSingleMessages()).isEqualTo(before);
    }

    /** A replay can divide the same messages into other ranges. */
    private List<Object> snapshotWithSingleMessages() {
        List<Object> parts = new ArrayList<>();
        for (var record : machine.snapshot("g")) {
            parts.add(record.value().toBuilder().clearMessages().build());
            RangeEncoding.forEach(record.value().getMessages(), parts::add);
        }
        return parts;
    }

    @Test
    void consumerThatWaitsForAFullBatchIsRefusedForOnlyOneLease() {
        produce(0, 10);
        join(Map.of("max.retries", "1", "retry.backoff.ms", "0"));
        acquire("a", 2);
        settle("a", Action.RELEASE, 0);
        for (int i = 0; i < 2; i++) {
            assertThat(acquire("a", 10)).isEmpty();
            settle("a", Action.RENEW, 1);
            advance(15_001);
        }

        assertThat(acquire("a", 10)).containsExactly(0L);
        assertThat(acquire("a", 10)).hasSize(8);
    }

    @Test
    void hungConsumerWithCreditsGetsNoLastAttempt() {
        produce(0, 2);
        join(Map.of("max.retries", "1", "retry.backoff.ms", "0"));
        acquire("hung", 2);
        advance(30_000);

        assertThat(acquire("hung", 2)).isEmpty();
        assertThat(acquire("b", 2)).containsExactly(0L);
    }

    @Test
    void retryDelayFollowsAClockThatIsSetBack() {
        produce(0, 1);
        join(Map.of());
        advance(1_000_000_000);
        join(Map.of());
        acquire("a", 1);
        settle("a", Action.RELEASE, 0);
        now = 1;
        failOver();

        assertThat(acquire("a", 1)).isEmpty();
        advance(1_000);
        assertThat(acquire("a", 1)).containsExactly(0L);
    }

    @Test
    void onlyTheHolderOfALiveLeaseCanAcknowledgeAndMayRepeatIt() {
        produce(0, 2);
        join(Map.of());
        acquire("a", 2);
        assertThat(settle("b", Action.ACKNOWLEDGE, 0)).isFalse();
        advance(29_999);
        assertThat(settle("a", Action.RENEW, 0)).isTrue();
        advance(1);
        assertThat(settle("a", Action.ACKNOWLEDGE, 1)).isFalse();
        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isTrue();
        failOver();
        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isTrue();
        assertThat(settle("b", Action.ACKNOWLEDGE, 0)).isFalse();
    }

    @Test
    void leavingReturnsLeasesUncountedAndServesAWaitingConsumer() {
        produce(0, 1);
        join(Map.of("max.retries", "1"));
        acquire("a", 1);
        var waiting = await(request("b", 1));
        assertThat(send(ShareCommands.delete("g"))).isEqualTo(rejected(new GroupError.GroupNotEmpty("g", 1)));
        send(ShareCommands.leave("g", "a"));
        assertThat(waiting.get()).containsExactly(0L);
        settle("b", Action.RELEASE, 0);
        assertThat(deadLetters).isEmpty();
        send(ShareCommands.delete("g"));
        failOver();
        assertThat(machine.keyAfter("")).isEmpty();
    }

    @Test
    void timeToLiveExpiresWaitingMessagesButNotLeasedOnes() {
        produce(1, 3);
        join(Map.of("ordering", "key", "ttl.ms", "500"));
        acquire("a", 1);
        advance(499);
        assertThat(deadLetters).isEmpty();
        advance(1);
        assertThat(deadLetters).extracting(letter -> letter.location().offset()).containsExactly(1L, 2L);
        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isTrue();
    }

    @Test
    void circuitBreakerKeepsAnOutageFromDrainingTheTopic() {
        produce(0, 100);
        join(Map.of("circuit.breaker.failure.percent", "90", "max.retries", "1", "last.retry.isolated", "false"));
        acquire("a", 30).forEach(offset -> settle("a", Action.RELEASE, offset));
        assertThat(acquire("a", 30)).isEmpty();
        failOver();
        for (int i = 0; i < 50; i++) {
            advance(30_000);
            List<Long> probe = acquire("a", 30);
            assertThat(probe).hasSize(1);
            settle("a", i < 49 ? Action.RELEASE : Action.ACKNOWLEDGE, probe.get(0));
        }
        assertThat(deadLetters).isEmpty();
        advance(90_000);
        assertThat(acquire("a", 100)).hasSize(99);
    }

    @Test
    void pauseSurvivesAFailoverKeepsLeasesAndEndsForWaitingRequestsAtOnce() {
        produce(0, 3);
        join(Map.of());
        assertThat(acquire("a", 1)).containsExactly(0L);
        send(ShareCommands.alter("g", Map.of("paused", "true")));
        failOver();

        assertThat(settle("a", Action.RENEW, 0)).isTrue();
        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isTrue();
        var waiting = await(request("b", 9));
        assertThat(waiting.get()).isEmpty();
        assertThat(machine.load().groupsPausedByOperator()).isOne();
        assertThat(machine.load().pausedGroups()).isZero();

        send(ShareCommands.alter("g", Map.of("paused", "false")));
        assertThat(waiting.get()).containsExactly(1L, 2L);
    }

    @Test
    void moreLeasesThanRelease4AcceptsNeedFeatureLevel7() {
        ShareSettings.requireFeatureLevel(Map.of("partition.max.leases", "20000"), 6);
        ShareSettings.requireFeatureLevel(Map.of("partition.max.leases", "20001"), 7);
        assertThatThrownBy(() -> ShareSettings.requireFeatureLevel(Map.of("partition.max.leases", "20001"), 6))
                .hasMessageContaining("needs feature level 7");
    }

    @Test
    void pollLeavesTheRetriesOfTheMembersUnchanged() {
        join(Map.of("max.retries", "1"));
        assertThat(poll("p", 1, 1_000)).isEmpty();
        produce(0, 1);

        assertThat(acquire("a", 1)).containsExactly(0L);
        settle("a", Action.RELEASE, 0);

        assertThat(acquire("a", 1)).as("during the default backoff").isEmpty();
    }

    @Test
    void deadLettersOfAKeyRunKeepTheirOrder() {
        send(ShareCommands.alter("g", Map.of("defaults", "sqs", "ordering", "key", "max.retries", "0")));
        produce(1, 3);
        assertThat(poll("a", 3, 1_000)).hasSize(3);
        assertThat(renew("a", 0, 5_000)).isTrue();

        advance(1_000);
        failOver();
        assertThat(deadLetters).isEmpty();
        advance(5_000);

        assertThat(deadLetters).extracting(letter -> letter.location().offset()).containsExactly(0L, 1L, 2L);
    }

    @Test
    void pauseStopsProbesAndResumeClosesTheCircuitBreaker() {
        produce(0, 30);
        join(Map.of("circuit.breaker.failure.percent", "90"));
        acquire("a", 30).forEach(offset -> settle("a", Action.RELEASE, offset));
        send(ShareCommands.alter("g", Map.of("paused", "true")));
        advance(100_000);
        assertThat(acquire("a", 30)).isEmpty();
        assertThat(machine.load().pausedGroups()).isOne();

        send(command("g").setAlter(ShareCommand.Alter.newBuilder().addReset("paused")));

        assertThat(acquire("a", 30)).hasSize(30);
    }

    @Test
    void purgeFinishesLeasedDelayedAndRedrivenMessagesAndNeverMovesBack() {
        produce(0, 5);
        join(Map.of());
        acquire("a", 5);
        settle("a", Action.REJECT, 0);
        send(ShareCommands.resolveDeadLetters("g", 5, DEAD_LETTER_TOPIC, 1, true));
        settle("a", Action.RELEASE, 1);
        settle("a", Action.ACKNOWLEDGE, 4);

        send(ShareCommands.purge("g", ShareCommands.subscribedTopic("t", 5, 1), Map.of(0, 3L)));
        failOver();

        assertThat(settle("a", Action.REJECT, 2)).isFalse();
        advance(60_000);
        produce(0, 1);
        assertThat(acquire("a", 9)).containsExactly(5L);
    }

    @Test
    void conditionalChangeAppliesOnlyWhileTheExpectedValueHolds() {
        join(Map.of());
        for (String retries : List.of("1", "2")) {
            var alter = ShareMessages.command("g");
            alter.getAlterBuilder().putOnlyIf("max.retries", "15").putChanges("max.retries", retries);
            assertThat(send(alter).getDescribed().getSettingsMap()).containsEntry("max.retries", "1");
        }
    }

    @Test
    void groupWithLeasesCanBeDeletedOnlyAfterItsTopics() {
        produce(0, 1);
        join(Map.of());
        acquire("a", 1);
        failOver();
        var delete = ShareCommands.delete("g");

        delete.getDeleteBuilder().addDeletedTopicIds(7);
        assertThat(send(delete)).matches(ShareReply::hasRejected);
        delete.getDeleteBuilder().addDeletedTopicIds(5);
        assertThat(send(delete)).matches(ShareReply::hasDone);
        assertThat(groupNames()).isEmpty();
    }

    @Test
    void postponementsUseNoRetryAndDoNotRaiseTheBackoff() {
        long delayMillis = 40 * 86_400_000L;
        produce(0, 1);
        join(Map.of("max.retries", "1"));
        for (int count = 1; count <= 3; count++) {
            assertThat(acquireRuns("a", 1)).containsExactly("0#" + count);
            assertThat(postpone(0, count, delayMillis)).isTrue();
            failOver();
            advance(delayMillis - 1);
            assertThat(acquire("a", 1)).isEmpty();
            advance(1);
        }

        acquire("a", 1);
        settle("a", Action.RELEASE, 0);
        advance(1_000);
        assertThat(acquireRuns("a", 1)).containsExactly("0#5");
        settle("a", Action.RELEASE, 0);
        assertThat(deadLetters)
                .extracting(ShareEffect.FailedMessage::retryCount)
                .containsExactly(1);
    }

    @Test
    void repeatedPostponementSucceedsAndLeavesTheNextLeaseAlone() {
        produce(0, 1);
        join(Map.of());
        acquire("a", 1);
        postpone(0, 1, 0);
        assertThat(acquire("a", 1)).containsExactly(0L);

        assertThat(postpone(0, 1, 0)).isTrue();

        assertThat(acquire("b", 1)).isEmpty();
        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isTrue();
    }

    @Test
    void postponedMessageReturnsItsKeyRunAndBlocksOnlyItsKey() {
        produce(1, 2);
        produce(2, 1);
        join(Map.of("ordering", "key"));
        acquireRuns("a", 10);
        postpone(0, 1, 5_000);
        assertThat(settle("a", Action.ACKNOWLEDGE, 2)).isTrue();
        assertThat(acquireRuns("b", 10)).isEmpty();

        advance(5_000);
        assertThat(acquireRuns("b", 10)).containsExactly("0#2");
        settle("b", Action.ACKNOWLEDGE, 0);
        assertThat(acquireRuns("b", 10)).containsExactly("1#1");
    }

    @Test
    void timeToLiveEndsAPostponement() {
        produce(0, 1);
        join(Map.of("ttl.ms", "500"));
        acquire("a", 1);
        postpone(0, 1, 5_000);
        advance(500);
        assertThat(deadLetters).hasSize(1);
    }

    @Test
    void postponementsNeitherOpenNorCloseTheCircuitBreakerNorTakeEveryProbe() {
        produce(0, 100);
        join(Map.of("circuit.breaker.failure.percent", "50"));
        acquire("a", 30).forEach(offset -> postpone(offset, 1, 0));
        assertThat(describe("g").getPaused()).isFalse();
        acquire("a", 10).forEach(offset -> settle("a", Action.REJECT, offset));

        advance(30_000);
        long probe = acquire("a", 30).get(0);
        postpone(probe, 0, 0);
        advance(30_000);

        assertThat(acquire("a", 30)).hasSize(1).doesNotContain(probe);
    }

    private boolean postpone(long offset, int deliveryCount, long delayMillis) {
        var action = ShareCommands.leaseAction(PARTITION, List.of(offset), Action.POSTPONE)
                .setDeliveryCount(deliveryCount)
                .setDelayMillis(delayMillis);
        return send(ShareCommands.settle("g", "a", action))
                        .getSettled()
                        .getNotLeased(0)
                        .getOffsetsCount()
                == 0;
    }

    @Test
    void messagesThatRetentionOvertakesAreCounted() {
        produce(1, 5);
        join(Map.of("ordering", "key"));
        acquire("a", 1);
        produce(1, 5);
        logStart = 8;
        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isTrue();
        assertThat(acquire("a", 1)).containsExactly(8L);
        assertThat(progress().getSummary().getLost()).isEqualTo(7);
    }

    @Test
    void redriveSkipsPurgedLettersHappensOnceAndWaitsForItsKey() {
        produce(1, 3);
        join(Map.of("ordering", "key"));
        settle("a", Action.REJECT, acquire("a", 1).get(0));
        send(ShareCommands.resolveDeadLetters("g", 5, DEAD_LETTER_TOPIC, 1, false));
        settle("a", Action.REJECT, acquire("a", 1).get(0));
        acquire("a", 1);
        for (int i = 0; i < 2; i++) {
            send(ShareCommands.resolveDeadLetters("g", 5, DEAD_LETTER_TOPIC, 2, true));
            failOver();
        }
        assertThat(acquire("b", 5)).isEmpty();
        settle("a", Action.ACKNOWLEDGE, 2);
        assertThat(acquire("b", 5)).containsExactly(1L);
        settle("b", Action.ACKNOWLEDGE, 1);
        assertThat(progress().getSummary().getBacklog()).isZero();
    }

    @Test
    void groupCanStartAtTheEndAndForgetsADeletedTopic() {
        produce(0, 2);
        join(Map.of("auto.offset.reset", "latest"));
        assertThat(completions)
                .extracting(StateChange.Completion::reply)
                .containsExactly(reply().setJoined(ShareReply.Joined.newBuilder()
                                .setReady(true)
                                .setHeartbeatMillis(5_000)
                                .setHasSpareRetry(true))
                        .build());
        produce(0, 1);
        assertThat(acquire("a", 5)).containsExactly(2L);
        collect(machine.metadataChanged(
                new ClusterMetadata(
                        Optional.empty(), 0, OptionalInt.empty(), new TreeMap<>(), new TreeSet<>(), new TreeMap<>(), 9),
                now));
        join(Map.of());
        failOver();
        assertThat(describe("g").getPartitionsList()).isEmpty();
        assertThat(machine.load().tracked()).isZero();
    }

    @Test
    void unreadablePartitionDoesNotHoldUpTheOthers() {
        produce(0, 2);
        topic.add(ShareCommands.scannedMessage(new MessageLocation(new PartitionKey(5, 1), 2), 0, now, 1));
        join(Map.of());
        settle("a", Action.UNREADABLE, acquire("a", 1).get(0));
        assertThat(acquire("a", 5)).containsExactly(2L);
        assertThat(acquire("a", 5)).containsExactly(0L, 1L);
    }

    @Test
    void invalidSettingsCreateNoGroup() {
        for (var bad : List.of(
                Map.of("lease", "1"), Map.of("lease.ms", "99"), Map.of("ttl.ms", "1h"), Map.of("ordering", ""))) {
            assertThat(send(ShareCommands.alter("g", bad))).matches(ShareReply::hasRejected);
        }
        assertThat(log).isEmpty();
    }

    @Test
    void damagedGroupRejectsRequestsUntilItIsDeleted() {
        join(Map.of());
        log.add(new KeyedRecord<>(
                "g", StoredShareRecord.newBuilder().setDamaged(true).build()));
        failOver();
        assertThat(send(ShareCommands.describe("g"))).matches(ShareReply::hasRejected);
        send(ShareCommands.delete("g"));
        join(Map.of());
        assertThat(progress()).isEqualTo(finishedAt(0, 0, 0));
    }

    @Test
    void twoStreamsOfOneMemberDoNotEndEachOthersWaits() {
        join(Map.of());
        await(request("a", 1));
        completions.clear();
        var second = await(request("a", 1));
        assertThat(completions).isEmpty();

        produce(0, 1);
        completeScans();
        assertThat(second.get()).containsExactly(0L);
    }

    @Test
    void kafkaGroupBoundsItsLeasesAndDiscardsAfterFiveDeliveries() {
        send(ShareCommands.alter("g", Map.of("partition.max.leases", "1")).setKafka(true));
        produce(0, 1);
        joinWithKafka("g");
        join(Map.of());
        failOver();
        produce(0, 2);
        List<Long> delivered = new ArrayList<>();
        for (int i = 1; i <= 2 * 5; i++) {
            delivered.addAll(acquire("a", 5));
            assertThat(delivered).hasSize(i);
            assertThat(acquire("b", 5)).isEmpty();
            settle("a", Action.RELEASE, delivered.getLast());
        }
        assertThat(delivered)
                .containsOnly(1L, 2L)
                .filteredOn(offset -> offset == 1)
                .hasSize(5);
        assertThat(acquire("a", 5)).isEmpty();
        assertThat(deadLetters).isEmpty();
    }

    @Test
    void disconnectedMemberKeepsItsLeasesIfKeysAreOrdered() {
        produce(1, 1);
        join(Map.of("ordering", "key"));
        acquire("a", 1);
        send(ShareCommands.endSession("g", "a", 0, true));
        assertThat(progress().getSummary().getLeased()).isOne();
        send(ShareCommands.endSession("g", "a", 0, false));
        assertThat(acquire("b", 1)).containsExactly(0L);
    }

    @Test
    void onlyTheConfigsOfDeletedGroupsExpireOrMakeWayForNewGroups() {
        joinPool(1 << 20);
        for (int i = 0; i < 40; i++) {
            configureForKafka("k" + i);
        }
        assertThat(configureForKafka("new")).matches(ShareReply::hasRejected);
        for (String group : List.of("k1", "k2", "k3")) {
            now++;
            joinWithKafka(group);
            send(ShareCommands.leave(group, "a"));
            send(ShareCommands.delete(group).setKafka(true));
        }
        configureForKafka("k1");
        failOver();
        joinPool(1 << 20);
        configureForKafka("new");
        assertThat(groupNames()).contains("k3", "new").doesNotContain("k2");
        advance(ShareGroup.UNUSED_MILLIS_MAX);
        assertThat(groupNames()).contains("k0", "k1", "new").doesNotContain("k3");
    }

    @Test
    void tasksOfADeletedGroupDoNotRemainWithItsConfigs() {
        configureForKafka("k");
        joinWithKafka("k");
        send(ShareCommands.leave("k", "a"));
        var task = StoredDeadLetterTask.newBuilder()
                .setSummary(DeadLetterTask.newBuilder().setId("redrive"))
                .setTopicId(5)
                .addRemaining(StoredDeadLetterTask.Range.newBuilder().setEndOffset(10));
        send(command("k")
                .setStartTask(ShareCommand.StartTask.newBuilder()
                        .setTopic(ShareCommands.subscribedTopic("t", 5, 1))
                        .setTask(task)));
        assertThat(describe("k").getTasksList()).hasSize(1);

        send(ShareCommands.delete("k").setKafka(true));
        joinWithKafka("k");

        assertThat(describe("k").getTasksList()).isEmpty();
    }

    @Test
    void refusedGroupEvictsNothing() {
        caller = new Owner("User:bob", false);
        configureForKafka("old");
        joinWithKafka("old");
        send(ShareCommands.leave("old", "a"));
        send(ShareCommands.delete("old").setKafka(true));
        joinPool(1 << 20).kind("share_group_bytes").add(caller.account(), 1 << 20);
        assertThat(configureForKafka("new")).matches(ShareReply::hasRejected);
        assertThat(groupNames()).containsExactly("old");
    }

    @Test
    void firstUseDecidesTheDefaultsOfAGroupWithKafkaConfigs() {
        List.of("g", "reset", "kafka").forEach(this::configureForKafka);
        var starts = List.of(ShareCommands.startOffsets(ShareCommands.subscribedTopic("t", 5, 1), Map.of(0, 0L)));
        join(Map.of());
        send(ShareCommands.reset("reset", starts, List.of()).setNonce("n"));
        send(ShareCommands.reset("kafka", starts, List.of()).setNonce("n").setKafka(true));
        assertThat(List.of("g", "reset", "kafka"))
                .map(name -> Set.copyOf(describe(name).getOverriddenList()))
                .containsExactly(Set.of("lease.ms"), Set.of("lease.ms"), Set.of("lease.ms", "defaults"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void restoreReplacesAKafkaGroupThatHasNotFetched(boolean joined) {
        configureForKafka("g");
        if (joined) {
            joinWithKafka("g");
        }
        produce(0, 3);
        var failed = ShareCommands.scannedMessage(new MessageLocation(PARTITION, 0), 0, now, 1).toBuilder()
                .setDelivery(StoredDelivery.newBuilder()
                        .setStatus(Status.FAILED)
                        .setCount(1)
                        .setReason("bad"));

        restore(2, List.of(failed.build()));
        assertThat(deadLetters).hasSize(1);
        assertThat(acquire("a", 9)).containsExactly(2L);
    }

    @Test
    void sessionReleasesOnlyItsOwnLeasesAfterAFailover() {
        produce(0, 2);
        join(Map.of());
        acquire("a", 1);
        send(ShareCommands.acquire("g", "a", 5, 1, 7));
        settle("a", Action.RENEW, 1);
        failOver();
        send(ShareCommands.endSession("g", "a", 7, false));
        assertThat(acquire("b", 9)).containsExactly(1L);
    }

    @Test
    void resetAfterAFailoverWaitsOnlyIfTheGroupHadMembers() {
        join(Map.of());
        failOver();
        failOver();
        ShareReply early = reset(1, Map.of(0, 0L));
        assertThat(early).matches(ShareReply::hasRejected);
        assertThat(CommonMessages.decode(early.getRejected())).isInstanceOf(RequestError.CoordinatorUnavailable.class);
        advance(15_000);
        failOver();
        assertThat(reset(1, Map.of(0, 0L))).matches(ShareReply::hasWasReset);
    }

    @Test
    void deletionAfterAFailoverWaitsForTheMembers() {
        join(Map.of());
        failOver();
        assertThat(send(ShareCommands.delete("g"))).matches(ShareReply::hasRejected);
        advance(15_000);
        assertThat(send(ShareCommands.delete("g"))).matches(ShareReply::hasDone);
    }

    @Test
    void resetWaitsForLeasesAndDiscardsCountsReceiptsAndScans() {
        produce(0, 2);
        join(Map.of("max.retries", "1"));
        acquire("a", 2);
        failOver();
        advance(15_000);
        assertThat(reset(1, Map.of(0, 0L))).matches(ShareReply::hasRejected);
        settle("a", Action.ACKNOWLEDGE, 0);
        settle("a", Action.RELEASE, 1);
        assertThat(acquire("a", 1)).isEmpty();
        produce(0, 1); // The waiting scan finds it after the reset.

        reset(1, Map.of(0, 0L));
        failOver();

        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isFalse();
        assertThat(acquire("a", 9)).containsExactly(0L, 1L, 2L);
        settle("a", Action.RELEASE, 1);
        assertThat(deadLetters).isEmpty();
    }

    @Test
    void resetKeepsAWriteOfDeadLettersAndDoesNotReuseItsNumber() {
        stallFirstDeadLetter(1, ShareResult.FailureScope.TARGET);
        send(ShareCommands.leave("g", "a"));
        send(ShareCommands.reset("g", List.of(), List.of(5L)).setKafka(true));
        var intent = stalled.get(0).write();
        stalled.clear();
        failOver();
        assertThat(stalled.get(0).write()).isEqualTo(intent);

        reset(1, Map.of(0, 0L));
        send(new ShareResult.DeadLettersWritten("g", stalled.get(0).id(), Set.of()));
        assertThat(acquire("a", 1)).containsExactly(0L);
        settle("a", Action.REJECT, 0);
        assertThat(stalled.get(1).write().number()).isGreaterThan(intent.number());
    }

    @Test
    void partitionThatAKafkaResetOmitsStartsAtTheEnd() {
        reset(2, Map.of(1, 0L));
        produce(0, 3);
        failOver();
        join(Map.of());
        assertThat(progress().getSummary().getStartOffset()).isEqualTo(3);
    }

    @Test
    void singleRedrivesAreBoundedAndARedriveOfAllSkipsThem() {
        int limit = ShareLimits.SINGLE_REDRIVES_MAX;
        produce(0, limit + 1);
        join(Map.of());
        for (int i = 0; i <= limit; i++) {
            settle("a", Action.REJECT, acquire("a", 1).get(0));
        }
        for (long i = 1; i <= limit; i++) {
            assertThat(List.of(redrive(i), redrive(i))).containsExactly(true, false);
            assertThat(acquire("a", 9)).containsExactly(i);
            settle("a", Action.ACKNOWLEDGE, i);
        }
        assertThat(redrive(0)).isFalse();
        failOver();

        send(ShareCommands.resolveDeadLetters("g", 5, DEAD_LETTER_TOPIC, limit + 1, true));

        assertThat(acquire("a", 9)).containsExactly(0L);
        assertThat(List.of(redrive(0), redrive(1), redrive(limit + 1))).containsExactly(false, false, true);
    }

    @Test
    void commandsAndActionsOfALaterVersionAreRejected() {
        produce(0, 1);
        join(Map.of());
        acquire("a", 1);
        var action =
                ShareCommands.leaseAction(PARTITION, List.of(0L), Action.REJECT).setActionValue(99);

        assertThat(send(command("new").setNonce("n"))).isEqualTo(ShareMessages.UNKNOWN);
        assertThat(send(ShareCommands.settle("g", "a", action))).isEqualTo(ShareMessages.UNKNOWN);
        assertThat(groupNames()).containsExactly("g");
        assertThat(progress().getSummary().getLeased()).isOne();
    }

    @Test
    void redrivenMessageKeepsItsPayloadLocationBetweenOtherLeases() {
        produce(0, 2);
        join(Map.of());
        settle("a", Action.REJECT, acquire("a", 1).get(0));
        redrive(0);
        produce(0, 2);
        progress();

        var acquired = send(ShareCommands.acquire("g", "a", 5, 9, 0)).getAcquired();

        assertThat(acquired.getRunsCount()).isEqualTo(3);
        assertThat(Lease.listOf(acquired))
                .map(Lease::location)
                .containsExactly(
                        new MessageLocation(PARTITION, 1),
                        new MessageLocation(PARTITION, 0, DEAD_LETTER_TOPIC, 0),
                        new MessageLocation(PARTITION, 2),
                        new MessageLocation(PARTITION, 3));
    }

    @Test
    void overtakingAKeyOrAcknowledgingWithoutALeaseViolatesAnInvariant() {
        produce(1, 2);
        join(Map.of("ordering", "key"));
        acquire("a", 1);
        var state = new ShareGroupState("g", new ShareContext(ShareLimits.DEFAULT));
        log.forEach(record -> state.apply(record.value()));
        var blocked = List.of(state.ranges.last());

        assertThatThrownBy(() -> state.transition(blocked, message -> message.next(Status.LEASED)))
                .isInstanceOf(InvariantViolation.class)
                .hasMessageContaining("'g'");
        assertThatThrownBy(() -> state.finish(blocked, ShareEffect.Outcome.ACKNOWLEDGED))
                .isInstanceOf(InvariantViolation.class);
    }

    @Test
    void storedBytesDoNotChange() {
        produce(1, 1);
        join(Map.of());
        log.clear();

        settle("a", Action.ACKNOWLEDGE, acquire("a", 1).get(0));

        assertThat(log)
                .map(record -> HexFormat.of().formatHex(record.value().toByteArray()))
                .containsExactly(
                        "1a1512130a110801100539010000000000000040014801", // the message
                        "120408051802", // the cursor
                        "22130a0101120b080110011a016120b0ea011a0101", // LEASED
                        "220a0a0101120208051a0101", // FINISHED
                        "2a150a0161120b41434b4e4f574c4544474518052a0100"); // the receipt
    }

    @Test
    void recordsWithoutRangesAreReplayed() throws IOException {
        produce(1, 1);
        join(Map.of());
        List<String> recordsOfLevel3 = List.of(
                "1a130a110801100539010000000000000040014801", // the message
                "120408051802", // the cursor
                "22100a0101120b080110011a016120b0ea01"); // LEASED
        for (String hex : recordsOfLevel3) {
            log.add(new KeyedRecord<>(
                    "g", StoredShareRecord.parseFrom(HexFormat.of().parseHex(hex))));
        }
        failOver();

        assertThat(acquire("b", 1)).isEmpty();
        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isTrue();
    }

    @Test
    void invalidStoredSettingsFailInTheCodec() {
        var codec = new ShareCoordinator(
                        ShareLimits.DEFAULT, 1, () -> 0, (outcome, count) -> {}, (group, topicId, isKafka) -> {})
                .records();
        var record = StoredShareRecord.newBuilder();
        record.getGroupBuilder().putOverrides("lease.ms", "never");

        assertThatThrownBy(() -> codec.decode("g", codec.encode(new KeyedRecord<>("g", record.build()))))
                .isInstanceOf(ApiException.class);
        assertThat(codec.damaged("g").value().hasDamaged()).isTrue();
    }

    private boolean redrive(long offset) {
        var letter = ShareCommands.scannedMessage(
                new MessageLocation(PARTITION, offset, DEAD_LETTER_TOPIC, offset), 0, now, 1);
        return send(command("g").setRedriveOne(letter)).hasDone();
    }

    private ShareReply reset(int partitions, Map<Integer, Long> offsets) {
        var start = ShareCommands.startOffsets(ShareCommands.subscribedTopic("t", 5, partitions), offsets);
        return send(ShareCommands.reset("g", List.of(start), List.of())
                .setNonce("n")
                .setKafka(true));
    }

    private ShareReply configureForKafka(String group) {
        return send(ShareCommands.alter(group, Map.of("lease.ms", "100")).setKafka(true));
    }

    @Test
    void existingGroupDeliversAndSettlesWhileThePoolIsFull() {
        MemoryPool pool = joinPool(1 << 20);
        join(Map.of());
        send(ShareCommands.leave("g", "a"));
        pool.kind("other").add(MemoryPool.EXEMPT, pool.limit());
        long before = pool.used();
        produce(0, 500);

        assertThat(send(ShareCommands.alter("new", Map.of()))).matches(ShareReply::hasRejected);
        // The topic has got further partitions, for which there is no memory.
        var topics = List.of(ShareCommands.subscribedTopic("t", 5, 100));
        assertThat(send(ShareCommands.heartbeat("g", "a", topics, RunAs.NONE))).matches(ShareReply::hasJoined);
        int settled = 0;
        for (List<Long> leased = acquire("a", 500); !leased.isEmpty(); leased = acquire("a", 500)) {
            assertThat(pool.used() - before).isLessThan(GroupMemory.GROUP_BYTES / 2);
            leased.forEach(offset ->
                    assertThat(settle("a", Action.ACKNOWLEDGE, offset)).isTrue());
            settled += leased.size();
        }
        assertThat(settled).isEqualTo(500);
    }

    @Test
    void groupsThatUseTheirGuaranteedMemoryStayWithinTheShare() {
        MemoryPool pool = joinPool(1 << 20);
        caller = new Owner("User:eve", false);
        var topics = List.of(ShareCommands.subscribedTopic("t", 5, 1));
        IntStream.range(0, 40).forEach(i -> send(ShareCommands.heartbeat("g" + i, "a", topics, RunAs.NONE)));
        produce(0, 500);

        for (String group : groupNames()) {
            for (int i = 0; i < 20; i++) {
                send(ShareCommands.heartbeat(group, "m" + i, topics, RunAs.NONE));
                send(ShareCommands.acquire(group, "m" + i, 5, 1, 0));
            }
        }

        assertThat(pool.free()).isGreaterThan(pool.limit() / 20);
        caller = new Owner("User:bob", false);
        assertThat(send(ShareCommands.alter("other", Map.of()))).matches(ShareReply::hasDescribed);
    }

    @Test
    void readAheadLeavesHalfOfThePoolFree() {
        MemoryPool pool = joinPool(1 << 20);
        join(Map.of("ordering", "key"));
        for (int key = 1; key <= 20_000; key++) {
            produce(key, 1);
        }
        acquire("a", 1);
        assertThat(pool.used()).isBetween(GroupMemory.GROUP_BYTES + 200 * GroupMemory.MESSAGE_BYTES, pool.limit() / 2);
    }

    @Test
    void membersWaitsAndSettingsStayWithinTheOwnersShareAndAreReleased() {
        MemoryPool pool = joinPool(1 << 20);
        Owner eve = new Owner("User:eve", false);
        caller = eve;
        join(Map.of());
        var topics = Collections.nCopies(1_000, ShareCommands.subscribedTopic("t", 5, 1));
        for (int i = 0; i < 100; i++) {
            send(ShareCommands.heartbeat("g", "m" + i, topics, RunAs.NONE));
            var wait = ShareCommands.acquire("g", "m" + i, 5, 1, 0);
            for (long topicId = 100; topicId < 300; topicId++) {
                wait.getAcquireBuilder().addTopicIds(topicId);
            }
            send(wait);
        }
        assertThat(pool.heldBy(eve.account())).isBetween(pool.limit() / 4 * 3, pool.limit() / 10 * 9);
        assertThat(describe("g").getMembersCount()).isLessThan(30);
        pool.kind("share_group_bytes").add(eve.account(), pool.free() - 2 * GroupMemory.GROUP_BYTES);
        long full = pool.heldBy(eve.account());
        assertThat(send(ShareCommands.alter("g", Map.of("filter", "true" + " && true".repeat(200)))))
                .matches(ShareReply::hasRejected);

        caller = new Owner("User:bob", false);
        assertThat(send(ShareCommands.alter("other", Map.of()))).matches(ShareReply::hasDescribed);
        assertThat(send(ShareCommands.delete("other"))).matches(ShareReply::hasDone);
        assertThat(pool.heldBy(caller.account())).isZero();
        advance(3_600_000);
        assertThat(pool.heldBy(eve.account())).isLessThan(full - pool.limit() / 4);
    }

    @Test
    void receiptsAreChargedAndShrinkWithTheFreeMemory() {
        MemoryPool pool = joinPool(64 << 20);
        join(Map.of());
        long idle = pool.used();
        produce(0, 500);
        acquire("a", 500).forEach(offset -> settle("a", Action.ACKNOWLEDGE, offset));
        assertThat(pool.used() - idle).isGreaterThan(50_000);

        pool.kind("other").add(MemoryPool.EXEMPT, pool.limit());
        advance(10_000);
        assertThat(pool.used() - pool.limit() - idle).isLessThan(4_000);
        assertThat(settle("a", Action.ACKNOWLEDGE, 499)).isTrue();
    }

    @Test
    void coordinatorWithLessMemoryLoadsOnlyTheLatestReceipts() {
        join(Map.of());
        produce(0, 500);
        acquire("a", 500).forEach(offset -> settle("a", Action.ACKNOWLEDGE, offset));
        machine = new ShareStateMachine(ShareLimits.of(200_000, 1 << 20), 1);
        log.forEach(machine::replay);
        machine.start(now, now);

        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isFalse();
        assertThat(settle("a", Action.ACKNOWLEDGE, 499)).isTrue();
    }

    @Test
    void longReasonIsCutOnlyWhileThePoolIsFull() {
        MemoryPool pool = joinPool(1 << 20);
        join(Map.of());
        produce(0, 2);
        for (long offset : acquire("a", 2)) {
            var reject = ShareCommands.leaseAction(PARTITION, List.of(offset), Action.REJECT);
            send(ShareCommands.settle("g", "a", reject.setReason("x".repeat(256))));
            pool.kind("other").add(MemoryPool.EXEMPT, pool.limit());
        }
        assertThat(deadLetters).extracting(letter -> letter.reason().length()).containsExactly(256, 32);
    }

    @Test
    void importThatDoesNotFitCreatesNoGroup() {
        joinPool(1 << 20);
        produce(0, 5_000);
        restore(5_000, topic);
        assertThat(groupNames()).isEmpty();
    }

    @Test
    void pollCreatesItsGroupAndThenWritesNothingWhileItIsEmpty() {
        assertThat(poll("first", 10, 1_000)).isEmpty();
        int records = log.size();
        long memberBytes = machine.capacities().get(1).used();

        for (int i = 0; i < 2_000; i++) {
            caller = new Owner("User:" + i % 2, false);
            send(pollCommand("p" + i, 10));
            advance(100);
        }

        assertThat(log).hasSize(records);
        assertThat(machine.capacities().get(1).used()).isEqualTo(memberBytes);
        assertThat(describe("g").getMembersList()).isEmpty();
        assertThat(describe("g").getSettingsMap()).containsEntry("max.retries", "unlimited");
    }

    @Test
    void shortPollWaitsOnlyUntilTheGroupHasScannedItsEndOffsets() {
        send(ShareCommands.alter("g", Map.of("filter", "false")));
        poll("first", 1, 1_000);
        ShareCommand.Builder command = pollCommand("p", 1);
        command.getAcquireBuilder().getPollBuilder().putEndOffsets(0, 0);
        assertThat(machine.handle(command.build(), caller, now).deferral()).isEmpty();

        command.getAcquireBuilder().getPollBuilder().putEndOffsets(0, 2);
        Supplier<List<Long>> offsets = await(command);
        produce(0, 1); // The filter skips this record and the next one.
        send(new ShareResult.Scanned("g", ((ShareEffect.Scan) effects.remove(0)).id(), List.of(), 1, 0));
        assertThat(completions).isEmpty();
        produce(0, 1);
        send(new ShareResult.Scanned("g", ((ShareEffect.Scan) effects.remove(0)).id(), List.of(), 2, 0));

        assertThat(completions).hasSize(1);
        assertThat(offsets.get()).isEmpty();
    }

    @Test
    void thousandsOfPollsWaitAndEachGetsAMessage() {
        poll("first", 1, 1_000);
        List<Supplier<List<Long>>> polls = IntStream.range(0, 3_000)
                .mapToObj(i -> await(pollCommand("p" + i, 1)))
                .toList();

        produce(0, 3_000);
        completeScans();

        assertThat(completions).hasSize(3_000);
        assertThat(polls.get(2_999).get()).containsExactly(2_999L);
    }

    @Test
    void failoversNeitherShortenNorRestartTheLongLeaseOfAPoll() {
        int hour = 3_600_000;
        produce(0, 1);
        poll("a", 1, 12 * hour);

        for (int i = 0; i < 11; i++) {
            advance(hour);
            failOver();
        }
        now += 100L * hour; // The clock steps, and the coordinator loads its log again.
        failOver();
        advance(hour - 1);

        assertThat(poll("b", 1, 1_000)).isEmpty();
        advance(1);
        assertThat(poll("c", 1, 1_000)).containsExactly("0#2");
    }

    @Test
    void cancellationReturnsOnlyTheLeasesOfItsRequestAndEndsItsWait() {
        join(Map.of("max.retries", "0"));
        produce(0, 2);
        assertThat(acquire("a", 1)).containsExactly(0L);
        send(requestWithId(7));
        failOver();

        send(cancellation(7));
        assertThat(Lease.listOf(send(requestWithId(8)).getAcquired()))
                .extracting(lease -> lease.location().offset() + "#" + lease.deliveryCount())
                .containsExactly("1#1");
        send(cancellation(7));
        var lateReturn = ShareCommands.leaseAction(PARTITION, List.of(1L), Action.RETURN);
        send(ShareCommands.settle("g", "a", lateReturn.setDeliveryCount(1).setRequestId(7)));
        assertThat(progress().getSummary().getLeased()).isEqualTo(2);

        Supplier<List<Long>> cancelled = await(requestWithId(9));
        send(cancellation(9));
        send(cancellation(8));
        assertThat(cancelled.get()).isEmpty();
        assertThat(acquire("b", 2)).containsExactly(1L);
    }

    private static ShareCommand.Builder requestWithId(long requestId) {
        ShareCommand.Builder command = request("a", 1);
        command.getAcquireBuilder().setRequestId(requestId);
        return command;
    }

    private static ShareCommand.Builder cancellation(long requestId) {
        return command("g")
                .setSettle(ShareCommand.Settle.newBuilder().setMemberId("a").setCancelledRequestId(requestId));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void repeatedSettlementIsAppliedOnce(boolean wasCommitted) {
        join(Map.of());
        produce(0, 1);
        acquire("a", 1);
        var command = ShareCommands.settle("g", "a", ShareCommands.leaseAction(PARTITION, List.of(0L), Action.RETURN))
                .setKafka(true);
        command.getSettleBuilder().setId(3);
        if (wasCommitted) {
            send(command);
            assertThat(acquire("a", 1)).containsExactly(0L);
        }
        failOver();

        command.getSettleBuilder().setIsRepeated(true);
        assertThat(send(command).getSettled().getNotLeased(0).getOffsetsList()).isEmpty();
        assertThat(progress().getSummary().getLeased()).isEqualTo(wasCommitted ? 1 : 0);
    }

    @Test
    void shortLeaseDoesNotExpireBeforeItsMessageIsSent() {
        join(Map.of("lease.ms", "0", "max.retries", "0"));
        produce(0, 1);
        poll("first", 0, 0);
        ShareCommand.Builder poll = pollCommand("p", 1);
        poll.getAcquireBuilder().setLeaseMillisMin(5_000);
        ShareReply.Acquired acquired = send(poll).getAcquired();
        assertThat(offsetsOf(acquired)).containsExactly(0L);
        assertThat(acquired.getLeaseMillis()).isZero();

        advance(4_999);
        assertThat(deadLetters).isEmpty();
        assertThat(renew("p", 0, 0)).isTrue();
        advance(1);
        assertThat(deadLetters).hasSize(1);
    }

    @Test
    void repeatedPollGetsTheLeasesOfItsLostReply() {
        send(ShareCommands.alter("g", Map.of("ordering", "key")));
        produce(1, 2);
        produce(2, 2);
        poll("first", 0, 0);
        List<Lease> leases = Lease.listOf(send(pollCommand("a", 3)).getAcquired());

        failOver();

        assertThat(Lease.listOf(send(pollCommand("a", 3)).getAcquired()))
                .hasSize(3)
                .isEqualTo(leases);
    }

    @Test
    void leaseWithoutDurationCountsAndKeepsTheTimeOfTheFirstPoll() {
        send(ShareCommands.alter("g", Map.of("lease.ms", "0", "max.retries", "unlimited")));
        produce(0, 1);
        poll("first", 0, 0);
        long firstMillis = now;

        for (int count = 1; count <= 40; count++) {
            assertThat(Lease.listOf(send(pollCommand("p" + count, 1)).getAcquired()))
                    .containsExactly(
                            new Lease(new MessageLocation(PARTITION, 0), count, Lease.NO_KEY_RUN, firstMillis));
            advance(1);
            failOver();
        }

        assertThat(send(request("member", 1)).getAcquired().getLeaseMillis()).isEqualTo(30_000);
    }

    @Test
    void renewalCanLengthenShortenAndEndALease() {
        produce(0, 1);
        poll("a", 1, 1_000);

        assertThat(renew("a", 0, 60_000)).isTrue();
        advance(59_999);
        assertThat(poll("b", 1, 60_000)).isEmpty();
        assertThat(renew("a", 0, 0)).isTrue();

        assertThat(poll("b", 1, 60_000)).containsExactly("0#2");
        assertThat(renew("a", 0, 1_000)).isFalse();
        assertThat(renew("b", 0, 1_000)).isTrue();
        advance(1_000);
        assertThat(poll("c", 1, 1_000)).containsExactly("0#3");
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "500", "5000"})
    void pollMayAcknowledgeLateUntilTheMessageIsDeliveredAgain(String backoffMillis) {
        send(ShareCommands.alter("g", Map.of("retry.backoff.ms", backoffMillis)));
        produce(0, 3);
        poll("a", 3, 1_000);
        advance(1_000);
        advance(500);

        assertThat(settle("a", Action.ACKNOWLEDGE, 1)).isTrue();
        failOver();
        assertThat(settle("other", Action.ACKNOWLEDGE, 2)).isFalse();
        caller = new Owner("User:eve", false);
        assertThat(settle("a", Action.ACKNOWLEDGE, 2)).isFalse();
        caller = Owner.NONE;
        advance(5_000);
        assertThat(poll("b", 1, 1_000)).containsExactly("0#2");

        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isFalse();
        assertThat(settle("a", Action.ACKNOWLEDGE, 1)).as("a repetition").isTrue();
        assertThat(settle("a", Action.ACKNOWLEDGE, 2)).isTrue();
        assertThat(progress().getSummary().getBacklog()).isOne();
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "5000"})
    void latePollResumesItsLeaseWithoutADelivery(String backoffMillis) {
        send(ShareCommands.alter("g", Map.of("retry.backoff.ms", backoffMillis)));
        produce(0, 2);
        poll("a", 2, 1_000);
        advance(1_000);

        assertThat(renewPolled("a", 1, 1, 60_000)).isTrue();
        failOver();
        advance(59_999);
        assertThat(poll("b", 2, 60_000)).containsExactly("0#2");
        advance(1);
        advance(5_000);
        assertThat(poll("c", 2, 1_000)).containsExactly("1#2");
    }

    @ParameterizedTest
    @CsvSource({"ordering, key", "paused, true", "max.retries, 0"})
    void leaseIsNotResumedWhereNoneCouldBeGranted(String setting, String value) {
        produce(1, 1);
        poll("a", 1, 1_000);
        send(ShareCommands.alter("g", Map.of(setting, value)));
        advance(1_000);

        assertThat(renewPolled("a", 0, 1, 60_000)).isFalse();
        assertThat(progress().getSummary().getLeased()).isZero();
    }

    @Test
    void earlierPollOfThePrincipalCanLengthenALeaseButNotShortenIt() {
        produce(0, 1);
        poll("a", 1, 0);
        assertThat(poll("b", 1, 1_000)).containsExactly("0#2");

        caller = new Owner("User:eve", false);
        assertThat(renewPolled("a", 0, 1, 60_000)).isFalse();
        caller = Owner.NONE;
        assertThat(renewPolled("a", 0, 1, 2_000)).isTrue();
        assertThat(renewPolled("a", 0, 1, 0)).isTrue();

        advance(1_999);
        assertThat(poll("c", 1, 1_000)).isEmpty();
        advance(1);
        assertThat(poll("c", 1, 1_000)).containsExactly("0#3");
    }

    @Test
    void repetitionRestartsTheLeasesAndKeepsTheAbandonedRequestFromReturningThem() {
        produce(0, 2);
        poll("starter", 0, 0);
        assertThat(attempt(7)).containsExactly(0L);
        advance(20_000);

        assertThat(attempt(8)).containsExactly(0L);
        assertThat(attempt(7)).as("the abandoned poll still runs").containsExactly(0L);
        send(cancellation(7));
        var lateReturn = ShareCommands.leaseAction(PARTITION, List.of(0L), Action.RETURN);
        send(ShareCommands.settle("g", "a", lateReturn.setDeliveryCount(1).setRequestId(7)));
        advance(29_999);

        assertThat(poll("b", 2, 1_000)).containsExactly("1#1");
    }

    @Test
    void pollIsNotRepeatedAfterARenewalOrAfterFiveMinutes() {
        send(ShareCommands.alter("g", Map.of("lease.ms", "3600000")));
        produce(0, 3);
        poll("starter", 0, 0);
        attempt(7);

        renewPolled("a", 0, 1, 60_000);
        assertThat(attempt(8)).containsExactly(1L);
        settle("a", Action.ACKNOWLEDGE, 0);
        advance(300_000);
        assertThat(attempt(9)).containsExactly(2L);
    }

    @Test
    void emptyReplyShowsThatTheGroupIsAtItsLimitOfLeases() {
        ShareLimits usual = ShareLimits.DEFAULT;
        machine = new ShareStateMachine(
                new ShareLimits(10, 10, usual.groupTrackedMax(), usual.trackedMax(), 200, 200, 4, usual.poolBytes()),
                1);
        produce(0, 5);
        poll("a", 3, 1_000);
        assertThat(send(pollCommand("b", 0)).getAcquired().getIsAtLeaseLimit()).isFalse();

        assertThat(poll("b", 2, 1_000)).hasSize(1);
        assertThat(send(pollCommand("c", 1)).getAcquired().getIsAtLeaseLimit()).isTrue();
    }

    /** A broker of release 4.0.0 would report the refusal to its client as a successful deletion. */
    @ParameterizedTest
    @CsvSource({"6, 0", "7, 1"})
    void fifoQueueRefusesALateAcknowledgementOnlyFromFeatureLevel7(int featureLevel, int refused) {
        String queue = "jobs.fifo";
        var metadata = new TopicMetadata(queue, 5, new UUID(0, 5), 1, List.of(List.of(1)));
        collect(machine.metadataChanged(metadataAtLevel(featureLevel, metadata), now));
        produce(1, 1);
        send(pollCommand("starter", 0).setGroup(queue));
        ShareCommand.Builder poll = pollCommand("a", 1).setGroup(queue);
        poll.getAcquireBuilder().getPollBuilder().setLeaseMillis(1_000);
        assertThat(offsetsOf(send(poll).getAcquired())).containsExactly(0L);
        advance(1_000);

        var late = ShareCommands.leaseAction(PARTITION, List.of(0L), Action.ACKNOWLEDGE)
                .setIsPolled(true)
                .setDeliveryCount(1);
        ShareReply reply = send(ShareCommands.settle(queue, "a", late));

        assertThat(reply.getSettled().getNotLeased(0).getOffsetsCount()).isEqualTo(refused);
    }

    /** Polls for one message, always as the member a. */
    private List<Long> attempt(long requestId) {
        ShareCommand.Builder command = pollCommand("a", 1);
        command.getAcquireBuilder().setRequestId(requestId);
        return offsetsOf(send(command).getAcquired());
    }

    private boolean renewPolled(String member, long offset, int deliveryCount, int leaseMillis) {
        var action = ShareCommands.leaseAction(PARTITION, List.of(offset), Action.RENEW)
                .setIsPolled(true)
                .setDeliveryCount(deliveryCount)
                .setLeaseMillis(leaseMillis);
        return send(ShareCommands.settle("g", member, action))
                        .getSettled()
                        .getNotLeased(0)
                        .getOffsetsCount()
                == 0;
    }

    @ParameterizedTest
    @CsvSource({
        "defaults, sqs, true, true",
        "defaults, sqs, false, false",
        "defaults, millrace, true, false",
        "ordering, key, true, false",
        "fairness.key, '', true, false"
    })
    void firstMessageGroupTurnsOnFairnessInAStandardQueue(
            String name, String value, boolean hasGroups, boolean isFair) {
        send(ShareCommands.alter("g", Map.of("defaults", "sqs")));
        send(ShareCommands.alter("g", Map.of(name, value)));
        hasMessageGroups = hasGroups;
        produce(1, 2);

        assertThat(poll("a", 10, 1_000)).containsExactly("0#1", "1#1");
        failOver();
        assertThat(describe("g").getSettingsMap())
                .containsEntry("fairness.key", isFair ? FairQueues.BY_MESSAGE_GROUP : "");
    }

    @Test
    void keyRunOfAPollEndsInAnyOrderAndItsLeasesBlockTheLaterMessages() {
        send(ShareCommands.alter("g", Map.of("defaults", "sqs", "ordering", "key")));
        produce(1, 5);
        assertThat(poll("a", 4, 1_000)).containsExactly("0#1", "1#1", "2#1", "3#1");

        assertThat(settle("a", Action.ACKNOWLEDGE, 2)).isTrue();
        assertThat(renew("a", 1, 5_000)).isTrue();
        assertThat(renew("a", 0, 0)).isTrue();
        advance(1_000);
        assertThat(poll("c", 10, 1_000)).containsExactly("0#2");
        assertThat(settle("c", Action.ACKNOWLEDGE, 0)).isTrue();
        assertThat(poll("b", 10, 1_000)).isEmpty();
        failOver();
        assertThat(poll("b", 10, 1_000)).isEmpty();
        assertThat(acquire("member", 10)).isEmpty();
        advance(5_000);

        assertThat(poll("b", 10, 1_000)).containsExactly("1#2", "3#2", "4#1");
    }

    @Test
    void pollsProbeAGroupThatTheCircuitBreakerHasPaused() {
        send(ShareCommands.alter("g", Map.of("defaults", "sqs", "circuit.breaker.failure.percent", "100")));
        produce(0, 20);
        poll("a", 20, 1_000);
        advance(1_000);
        assertThat(poll("b", 10, 1_000)).isEmpty();

        advance(30_000);
        assertThat(poll("b", 10, 1_000)).containsExactly("0#1");
        settle("b", Action.ACKNOWLEDGE, 0);

        assertThat(poll("c", 10, 1_000)).hasSize(10);
    }

    @Test
    void filteredGroupScansWithTheRightsOfItsLatestPollEvenIfThatIsEmpty() {
        send(ShareCommands.alter("g", Map.of("filter", "json.urgent")));
        List<Effect> scans = new ArrayList<>();
        for (String user : List.of("User:former", "User:current")) {
            RunAs poller = new RunAs(new Owner(user, false), "127.0.0.1", "access-key");
            ShareCommand.Builder command = pollCommand("a", 1);
            command.getAcquireBuilder().getPollBuilder().setRunAs(CommonMessages.encode(poller));
            scans.addAll(machine.handle(command.build(), poller.owner(), now)
                    .change()
                    .effects());
        }

        var nothing = new ShareResult.Scanned("g", ((ShareEffect.Scan) scans.getFirst()).id(), List.of(), 0, 0);

        assertThat(machine.effectEnded(nothing, now).effects())
                .extracting(Effect::tenant)
                .containsExactly("User:current");
    }

    private ShareCommand.Builder pollCommand(String member, int count) {
        ShareCommand.Builder command = ShareCommands.poll("g", member, ShareCommands.subscribedTopic("t", 5, 1), count);
        command.getAcquireBuilder()
                .getPollBuilder()
                .setRunAs(CommonMessages.encode(new RunAs(caller, "127.0.0.1", "")));
        return command;
    }

    /** Returns "OFFSET#COUNT" for each lease of a poll, after another poll has started the scans. */
    private List<String> poll(String member, int count, int leaseMillis) {
        send(pollCommand("starter", 0));
        ShareCommand.Builder command = pollCommand(member, count);
        command.getAcquireBuilder().getPollBuilder().setLeaseMillis(leaseMillis);
        return Lease.listOf(send(command).getAcquired()).stream()
                .map(lease -> lease.location().offset() + "#" + lease.deliveryCount())
                .toList();
    }

    private boolean renew(String member, long offset, int leaseMillis) {
        var action = ShareCommands.leaseAction(PARTITION, List.of(offset), Action.RENEW)
                .setLeaseMillis(leaseMillis);
        return send(ShareCommands.settle("g", member, action))
                        .getSettled()
                        .getNotLeased(0)
                        .getOffsetsCount()
                == 0;
    }

    /** Makes the coordinator take its heap from a pool of this size. */
    private MemoryPool joinPool(long bytes) {
        MemoryPool pool = new MemoryPool("pool", bytes);
        machine.capacities().forEach(capacity -> capacity.join(pool));
        return pool;
    }

    private void joinWithKafka(String group) {
        var topics = List.of(ShareCommands.subscribedTopic("t", 5, 1));
        send(ShareCommands.heartbeat(group, "a", topics, RunAs.NONE).setKafka(true));
    }

    private List<String> groupNames() {
        ShareReply reply = send(command("").setListGroups(ShareCommand.ListGroups.getDefaultInstance()));
        return reply.getListed().getGroupsList().stream()
                .map(ShareGroupSummary::getGroup)
                .toList();
    }

    private void produce(long key, int count) {
        for (int i = 0; i < count; i++) {
            topic.add(ShareCommands.scannedMessage(new MessageLocation(PARTITION, topic.size()), key, now, 1));
        }
    }

    private void join(Map<String, String> settings) {
        send(ShareCommands.alter("g", settings));
        send(ShareCommands.heartbeat("g", "a", List.of(ShareCommands.subscribedTopic("t", 5, 1)), RunAs.NONE));
    }

    /** Sends a second request if the first only starts the scans. */
    private List<Long> acquire(String member, int count) {
        List<Lease> leases = List.of();
        for (int i = 0; i < 2 && leases.isEmpty(); i++) {
            ShareReply reply = send(ShareCommands.acquire("g", member, 5, count, 0));
            assertThat(reply).matches(ShareReply::hasAcquired);
            leases = Lease.listOf(reply.getAcquired());
        }
        return leases.stream().map(lease -> lease.location().offset()).toList();
    }

    private boolean settle(String member, Action action, long offset) {
        var command = ShareCommands.settle("g", member, ShareCommands.leaseAction(PARTITION, List.of(offset), action));
        return send(command).getSettled().getNotLeased(0).getOffsetsCount() == 0;
    }

    private ShareReply.PartitionProgress progress() {
        return describe("g").getPartitionsList().get(0);
    }

    private void advance(long millis) {
        now += millis;
        if (machine.nextDeadlineMillis().orElseThrow() <= now) {
            collect(machine.expire(now));
        }
    }

    private void failOver() {
        effects.clear();
        machine = new ShareStateMachine(ShareLimits.DEFAULT, 1);
        log.forEach(machine::replay);
        machine.start(now, now);
        collect(machine.metadataChanged(ClusterMetadata.EMPTY, now));
    }

    private void restore(long position, List<StoredShareMessage> messages) {
        var state = SharePortableState.newBuilder()
                .addCursors(StoredCursor.newBuilder().setTopicId(5).setPosition(position))
                .addAllMessages(messages);
        send(command("g").setNonce("n").setImportState(state));
    }

    private ShareReply.Described describe(String group) {
        ShareReply reply = send(ShareCommands.describe(group));
        assertThat(reply).matches(ShareReply::hasDescribed);
        return reply.getDescribed();
    }

    private static ShareReply.PartitionProgress finishedAt(long offset, long deadLettered, long lost) {
        return ShareReply.PartitionProgress.newBuilder()
                .setPartition(CommonMessages.encode(PARTITION))
                .setScannedOffset(offset)
                .setSummary(ShareGroupPartition.newBuilder()
                        .setStartOffset(offset)
                        .setDeadLettered(deadLettered)
                        .setLost(lost))
                .build();
    }

    private void send(ShareResult result) {
        collect(machine.effectEnded(result, now));
    }

    private ShareReply send(ShareCommand.Builder command) {
        Decision<KeyedRecord<StoredShareRecord>, ShareReply> decision = machine.handle(command.build(), caller, now);
        decision.deferral().ifPresent(deferral -> machine.waitEnded(deferral.waitKey())); // the request does not wait
        collect(decision.change());
        return decision.reply();
    }

    /** Sends a request that finds no messages, and returns a view of the offsets that it has got since then. */
    private Supplier<List<Long>> await(ShareCommand.Builder acquire) {
        var decision = machine.handle(acquire.build(), caller, now);
        Object waitKey = decision.deferral().orElseThrow().waitKey();
        collect(decision.change());
        return () -> completions.stream()
                .filter(completion -> completion.waitKey().equals(waitKey))
                .flatMap(completion -> offsetsOf(completion.reply().getAcquired()).stream())
                .toList();
    }

    private static List<Long> offsetsOf(ShareReply.Acquired acquired) {
        return Lease.listOf(acquired).stream()
                .map(lease -> lease.location().offset())
                .toList();
    }

    private static ShareCommand.Builder request(String member, int count) {
        return ShareCommands.acquire("g", member, 5, count, 0);
    }

    /** Returns "OFFSET#COUNT" for each lease of a consumer that accepts key runs. A successor starts with "+". */
    private List<String> acquireRuns(String member, int count) {
        ShareCommand.Builder command = request(member, count);
        command.getAcquireBuilder().setAcceptsKeyRuns(true);
        send(request(member, 0)); // starts the scans
        return Lease.listOf(send(command).getAcquired()).stream()
                .sorted(Comparator.comparingLong(lease -> lease.location().offset()))
                .map(lease -> {
                    long offset = lease.location().offset();
                    boolean follows = lease.keyRunOffset() != Lease.NO_KEY_RUN && lease.keyRunOffset() < offset;
                    return (follows ? "+" : "") + offset + "#" + lease.deliveryCount();
                })
                .toList();
    }

    /** Completes the scans that wait at the end of the log. */
    private void completeScans() {
        collect(StateChange.none());
    }

    private void collect(StateChange<KeyedRecord<StoredShareRecord>, ShareReply> change) {
        log.addAll(change.records());
        completions.addAll(change.completions());
        effects.addAll(change.effects());
        List<Effect> pending = List.copyOf(effects);
        effects.clear();
        for (Effect effect : pending) {
            if (effect instanceof ShareEffect.WriteDeadLetters write
                    && write.messages().get(0).location().offset() == unwritable) {
                stalled.add(write);
            } else if (effect instanceof ShareEffect.WriteDeadLetters write) {
                deadLetters.addAll(write.messages());
                send(new ShareResult.DeadLettersWritten("g", write.id(), Set.of()));
            } else if (effect instanceof ShareEffect.Scan scan) {
                scan(scan);
            }
        }
    }

    private void scan(ShareEffect.Scan scan) {
        List<StoredShareMessage> source = scan.redrivenTopicId() == 0
                ? topic
                : IntStream.range(0, deadLetters.size())
                        .mapToObj(i -> new MessageLocation(
                                PARTITION, deadLetters.get(i).location().offset(), DEAD_LETTER_TOPIC, i))
                        .map(location -> ShareCommands.scannedMessage(location, 1, now, 1))
                        .toList();
        int from = scan.offset() == ShareEffect.LATEST ? source.size() : (int) Math.max(logStart, scan.offset());
        int to = scan.offset() < 0 ? from : Math.min(source.size(), from + scan.recordsMax());
        if (to == scan.offset()) {
            effects.add(scan);
        } else {
            var failed = failures.stream().filter(it -> it.offset() >= from).toList();
            send(new ShareResult.Scanned(
                    scan.group(), scan.id(), source.subList(from, to), to, logStart, failed, hasMessageGroups));
        }
    }
}
