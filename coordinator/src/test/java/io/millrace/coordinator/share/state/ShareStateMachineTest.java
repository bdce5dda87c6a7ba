package io.millrace.coordinator.share.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.share.state.ShareCommand.Action;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests one group on one partition. Effects complete at once, except for scans at the end of the log. */
class ShareStateMachineTest {
    private static final PartitionKey PARTITION = new PartitionKey(5, 0);
    private static final long DEAD_LETTER_TOPIC = 6;

    private final List<ShareCommand.ScannedMessage> topic = new ArrayList<>();
    private final List<ShareEffect.FailedMessage> deadLetters = new ArrayList<>();
    private final List<ShareRecord> log = new ArrayList<>();
    private final List<Effect> effects = new ArrayList<>();
    private final List<StateChange.Completion<ShareReply>> completions = new ArrayList<>();
    private ShareStateMachine machine = new ShareStateMachine(ShareLimits.DEFAULT, 1);
    private long now = 1;
    private long logStart;
    /** The attempts at the dead letter of this offset are collected instead of completed. */
    private long unwritable = -1;

    private final List<ShareEffect.WriteDeadLetters> stalled = new ArrayList<>();
    private Owner caller = Owner.NONE;

    @Test
    void partlyRejectedHeartbeatRecordsItsConsumer() {
        RunAs eve = new RunAs(new Owner("User:eve", false), "127.0.0.1", "password");
        var topics = List.of(
                new ShareCommand.SubscribedTopic("t", 5, 1), new ShareCommand.SubscribedTopic("huge", 7, 100_000));

        var decision = machine.handle(
                new ShareCommand.Heartbeat("g", "a", "", topics, "n", eve, Optional.empty()), eve.owner(), now);

        assertThat(decision.reply()).isInstanceOf(ShareReply.Rejected.class);
        assertThat(decision.change().effects()).extracting(Effect::tenant).containsExactly("User:eve");
    }

    @Test
    void restoredGroupRunsAsThePrincipalThatAltersIt() {
        var cursor = new PortableShareState.Cursor(PARTITION, 0, 0, 0, 0, 0, List.of());
        send(new ShareCommand.Import("g", new PortableShareState(Map.of(), List.of(cursor), List.of()), "n"));
        caller = new Owner("User:eve", false);

        send(new ShareCommand.Alter("g", Map.of("ttl.ms", "1"), List.of(), "n"));

        assertThat(effects).extracting(Effect::tenant).containsExactly("User:eve");
    }

    @Test
    void onlyAGroupWithoutPositionsExpiresAndAFailoverKeepsItsAge() {
        join(Map.of());
        send(new ShareCommand.Alter("unused", Map.of(), List.of(), "n"));
        advance(ShareGroup.UNUSED_MILLIS_MAX - 5_000);
        failOver();
        assertThat(send(new ShareCommand.Describe("unused"))).isInstanceOf(ShareReply.Described.class);
        advance(5_000);
        assertThat(send(new ShareCommand.Describe("unused"))).isInstanceOf(ShareReply.Rejected.class);
        advance(ShareGroup.UNUSED_MILLIS_MAX);
        assertThat(send(new ShareCommand.Describe("g"))).isInstanceOf(ShareReply.Described.class);
        assertThat(machine.capacities().get(0).used()).isOne();
    }

    @Test
    void principalTracksHalfOfTheMessagesAndKeepsItsLeasesAfterAFailover() {
        Owner bob = new Owner("User:bob", false);
        caller = bob;
        produce(1, 120_000);
        join(Map.of("ordering", "key"));
        assertThat(acquire("a", 1)).containsExactly(0L);
        assertThat(machine.load().tracked()).isEqualTo(100_000);
        failOver();
        caller = new Owner("User:eve", false);
        send(new ShareCommand.Leave("g", "a"));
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
        assertThat(machine.load().tracked()).isEqualTo(ShareLimits.DEFAULT.groupTrackedMax());
        advance(1_000);
        assertThat(acquire("b", 10)).containsExactly(0L);
        settle("b", Action.ACKNOWLEDGE, 0);
        assertThat(acquire("b", 10)).containsExactly(1L);
    }

    @Test
    void failingDeadLetterTopicDoesNotStopTheQueue() {
        stallFirstDeadLetter(30_001, ShareCommand.FailureScope.TARGET);
        for (int i = 0; i < 30; i++) {
            List<Long> offsets = acquire("a", 1_000);
            assertThat(offsets).hasSize(1_000);
            send(new ShareCommand.Settle(
                    "g", "a", List.of(new ShareCommand.LeaseAction(PARTITION, offsets, Action.REJECT))));
        }
        assertThat(deadLetters).isEmpty();
        assertThat(progress().tracked()).isEqualTo(30_001);
    }

    @Test
    void unwritableDeadLetterBlocksOnlyItselfAndStaysSkipped() {
        stallFirstDeadLetter(2, ShareCommand.FailureScope.RECORD);
        acquire("a", 1);
        settle("a", Action.REJECT, 1);
        assertThat(deadLetters).extracting(letter -> letter.location().offset()).containsExactly(1L);

        collect(machine.skip(stalled.get(0), 0, now));
        failOver();
        assertThat(machine.isPending(stalled.get(0), 0)).isFalse();
        assertThat(progress()).isEqualTo(new ShareReply.PartitionProgress(PARTITION, 2, 2, 0, 0, 0, 1, 1));
    }

    private void stallFirstDeadLetter(int messages, ShareCommand.FailureScope scope) {
        unwritable = 0;
        produce(0, messages);
        join(Map.of());
        acquire("a", 1);
        settle("a", Action.REJECT, 0);
        send(new ShareCommand.DeadLettersFailed("g", stalled.get(0).id(), scope));
    }

    @Test
    void retriesBackOffAcrossFailoversAndEndInOneDeadLetter() {
        produce(1, 1);
        join(Map.of());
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
        assertThat(progress()).isEqualTo(new ShareReply.PartitionProgress(PARTITION, 1, 1, 0, 0, 0, 1, 0));
        assertThat(ShareSettings.DEFAULT.backoffAfter(1_000)).isEqualTo(30_000);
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
    void leavingReturnsLeasesUncountedAndWakesAWaitingConsumer() {
        produce(0, 1);
        join(Map.of("max.retries", "1"));
        acquire("a", 1);
        assertThat(acquire("b", 1)).isEmpty();
        assertThat(send(new ShareCommand.Delete("g")))
                .isEqualTo(new ShareReply.Rejected(new ApiError.GroupNotEmpty("g", 1)));
        completions.clear();
        send(new ShareCommand.Leave("g", "a"));
        assertThat(completions).isNotEmpty();
        assertThat(acquire("b", 1)).containsExactly(0L);
        settle("b", Action.RELEASE, 0);
        assertThat(deadLetters).isEmpty();
        send(new ShareCommand.Delete("g"));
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
        join(Map.of("circuit.breaker.failure.percent", "90", "max.retries", "1"));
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
    void messagesThatRetentionOvertakesAreCounted() {
        produce(1, 5);
        join(Map.of("ordering", "key"));
        acquire("a", 1);
        produce(1, 5);
        logStart = 8;
        assertThat(settle("a", Action.ACKNOWLEDGE, 0)).isTrue();
        assertThat(acquire("a", 1)).containsExactly(8L);
        assertThat(progress().lost()).isEqualTo(7);
    }

    @Test
    void redriveSkipsPurgedLettersHappensOnceAndWaitsForItsKey() {
        produce(1, 3);
        join(Map.of("ordering", "key"));
        settle("a", Action.REJECT, acquire("a", 1).get(0));
        send(new ShareCommand.ResolveDeadLetters("g", 5, DEAD_LETTER_TOPIC, 1, false));
        settle("a", Action.REJECT, acquire("a", 1).get(0));
        acquire("a", 1);
        for (int i = 0; i < 2; i++) {
            send(new ShareCommand.ResolveDeadLetters("g", 5, DEAD_LETTER_TOPIC, 2, true));
            failOver();
        }
        assertThat(acquire("b", 5)).isEmpty();
        settle("a", Action.ACKNOWLEDGE, 2);
        assertThat(acquire("b", 5)).containsExactly(1L);
        settle("b", Action.ACKNOWLEDGE, 1);
        assertThat(progress().tracked()).isZero();
    }

    @Test
    void groupCanStartAtTheEndAndForgetsADeletedTopic() {
        produce(0, 2);
        join(Map.of("auto.offset.reset", "latest"));
        assertThat(completions)
                .extracting(StateChange.Completion::reply)
                .containsExactly(new ShareReply.Joined(true, 5_000));
        produce(0, 1);
        assertThat(acquire("a", 5)).containsExactly(2L);
        collect(machine.metadataChanged(
                new ClusterMetadata(
                        Optional.empty(), 0, OptionalInt.empty(), new TreeMap<>(), new TreeSet<>(), new TreeMap<>(), 9),
                now));
        join(Map.of());
        failOver();
        assertThat(((ShareReply.Described) send(new ShareCommand.Describe("g"))).partitions())
                .isEmpty();
        assertThat(machine.load().tracked()).isZero();
    }

    @Test
    void unreadablePartitionDoesNotHoldUpTheOthers() {
        produce(0, 2);
        topic.add(new ShareCommand.ScannedMessage(new MessageLocation(new PartitionKey(5, 1), 2), 0, now, 1));
        join(Map.of());
        settle("a", Action.UNREADABLE, acquire("a", 1).get(0));
        assertThat(acquire("a", 5)).containsExactly(2L);
        assertThat(acquire("a", 5)).containsExactly(0L, 1L);
    }

    @Test
    void invalidSettingsCreateNoGroup() {
        for (var bad : List.of(
                Map.of("lease", "1"), Map.of("lease.ms", "99"), Map.of("ttl.ms", "1h"), Map.of("ordering", ""))) {
            assertThat(send(new ShareCommand.Alter("g", bad, List.of(), "n"))).isInstanceOf(ShareReply.Rejected.class);
        }
        assertThat(log).isEmpty();
    }

    @Test
    void damagedGroupRejectsRequestsUntilItIsDeleted() {
        join(Map.of());
        log.add(new ShareRecord(
                "g", StoredShareRecord.newBuilder().setDamaged(true).build()));
        failOver();
        assertThat(send(new ShareCommand.Describe("g"))).isInstanceOf(ShareReply.Rejected.class);
        send(new ShareCommand.Delete("g"));
        join(Map.of());
        assertThat(progress().startOffset()).isZero();
    }

    @Test
    void twoStreamsOfOneMemberWaitIndependently() {
        join(Map.of());
        var request = new ShareCommand.Acquire("g", "a", Set.of(5L), Set.of(), 1, 1_000);
        send(request);
        Object first = machine.handle(request, now).deferral().orElseThrow().waitKey();
        Object second = machine.handle(request, now).deferral().orElseThrow().waitKey();
        assertThat(first).isNotEqualTo(second);
        produce(0, 1);
        progress();
        assertThat(completions).extracting(StateChange.Completion::waitKey).contains(first, second);
    }

    @Test
    void kafkaGroupBoundsItsLeasesAndDiscardsAfterFiveDeliveries() {
        send(new ShareCommand.Alter("g", Map.of("partition.max.leases", "1"), List.of(), "n", true));
        produce(0, 1);
        joinWithKafka("g");
        join(Map.of());
        failOver();
        produce(0, 2);
        for (int i = 0; i < 5; i++) {
            assertThat(acquire("a", 5)).containsExactly(1L);
            assertThat(acquire("b", 5)).isEmpty();
            settle("a", Action.RELEASE, 1);
        }
        assertThat(acquire("a", 5)).containsExactly(2L);
        assertThat(deadLetters).isEmpty();
    }

    @Test
    void disconnectedMemberKeepsItsLeasesIfKeysAreOrdered() {
        produce(1, 1);
        join(Map.of("ordering", "key"));
        acquire("a", 1);
        send(new ShareCommand.EndSession("g", "a", 0, true));
        assertThat(progress().leased()).isOne();
        send(new ShareCommand.EndSession("g", "a", 0, false));
        assertThat(acquire("b", 1)).containsExactly(0L);
    }

    @Test
    void onlyTheConfigsOfDeletedGroupsExpireOrMakeWayForNewGroups() {
        for (int i = 0; i < ShareLimits.DEFAULT.groupsMax(); i++) {
            configureForKafka("k" + i);
        }
        assertThat(configureForKafka("new")).isInstanceOf(ShareReply.Rejected.class);
        for (String group : List.of("k1", "k2", "k3")) {
            now++;
            joinWithKafka(group);
            send(new ShareCommand.Leave(group, "a"));
            send(new ShareCommand.Delete(group, true));
        }
        configureForKafka("k1");
        failOver();
        configureForKafka("new");
        assertThat(groupNames()).contains("k3", "new").doesNotContain("k2");
        advance(ShareGroup.UNUSED_MILLIS_MAX);
        assertThat(groupNames()).contains("k0", "k1", "new").doesNotContain("k3");
    }

    @Test
    void refusedGroupEvictsNothing() {
        caller = new Owner("User:bob", false);
        configureForKafka("old");
        joinWithKafka("old");
        send(new ShareCommand.Leave("old", "a"));
        send(new ShareCommand.Delete("old", true));
        machine.capacities().get(0).add(caller, ShareLimits.DEFAULT.groupsMax());
        assertThat(configureForKafka("new")).isInstanceOf(ShareReply.Rejected.class);
        assertThat(groupNames()).containsExactly("old");
    }

    @Test
    void firstUseDecidesTheDefaultsOfAGroupWithKafkaConfigs() {
        List.of("g", "reset", "kafka").forEach(this::configureForKafka);
        var starts = List.of(new ShareCommand.StartOffsets(new ShareCommand.SubscribedTopic("t", 5, 1), Map.of(0, 0L)));
        join(Map.of());
        send(new ShareCommand.Reset("reset", starts, List.of(), Optional.of("n"), false));
        send(new ShareCommand.Reset("kafka", starts, List.of(), Optional.of("n"), true));
        assertThat(List.of("g", "reset", "kafka"))
                .map(name -> ((ShareReply.Described) send(new ShareCommand.Describe(name))).overridden())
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
        var cursor = new PortableShareState.Cursor(PARTITION, 0, 2, 0, 0, 0, List.of());
        var failed = new PortableShareState.Unfinished(
                new MessageLocation(PARTITION, 0), 0, now, 1, 1, 0, Optional.of("bad"));
        send(new ShareCommand.Import("g", new PortableShareState(Map.of(), List.of(cursor), List.of(failed)), "n"));
        assertThat(deadLetters).hasSize(1);
        assertThat(acquire("a", 9)).containsExactly(2L);
    }

    @Test
    void sessionReleasesOnlyItsOwnLeasesAfterAFailover() {
        produce(0, 2);
        join(Map.of());
        acquire("a", 1);
        send(new ShareCommand.Acquire("g", "a", Set.of(5L), Set.of(), 1, 1_000, 7));
        settle("a", Action.RENEW, 1);
        failOver();
        send(new ShareCommand.EndSession("g", "a", 7, false));
        assertThat(acquire("b", 9)).containsExactly(1L);
    }

    @Test
    void resetAfterAFailoverWaitsOnlyIfTheGroupHadMembers() {
        join(Map.of());
        failOver();
        failOver();
        assertThat(reset(1, Map.of(0, 0L)))
                .isInstanceOfSatisfying(ShareReply.Rejected.class, it -> assertThat(it.error())
                        .isInstanceOf(ApiError.CoordinatorUnavailable.class));
        advance(15_000);
        failOver();
        assertThat(reset(1, Map.of(0, 0L))).isInstanceOf(ShareReply.WasReset.class);
    }

    @Test
    void resetWaitsForLeasesAndDiscardsCountsReceiptsAndScans() {
        produce(0, 2);
        join(Map.of("max.retries", "1"));
        acquire("a", 2);
        failOver();
        advance(15_000);
        assertThat(reset(1, Map.of(0, 0L))).isInstanceOf(ShareReply.Rejected.class);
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
        stallFirstDeadLetter(1, ShareCommand.FailureScope.TARGET);
        send(new ShareCommand.Leave("g", "a"));
        send(new ShareCommand.Reset("g", List.of(), List.of(5L), Optional.empty(), true));
        var intent = stalled.get(0).write();
        stalled.clear();
        failOver();
        assertThat(stalled.get(0).write()).isEqualTo(intent);

        reset(1, Map.of(0, 0L));
        send(new ShareCommand.DeadLettersWritten("g", stalled.get(0).id(), Set.of()));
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
        assertThat(progress().startOffset()).isEqualTo(3);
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

        send(new ShareCommand.ResolveDeadLetters("g", 5, DEAD_LETTER_TOPIC, limit + 1, true));

        assertThat(acquire("a", 9)).containsExactly(0L);
        assertThat(List.of(redrive(0), redrive(1), redrive(limit + 1))).containsExactly(false, false, true);
    }

    private boolean redrive(long offset) {
        var letter = new ShareCommand.ScannedMessage(
                new MessageLocation(PARTITION, offset, DEAD_LETTER_TOPIC, offset), 0, now, 1);
        return send(new ShareCommand.RedriveOne("g", letter)) instanceof ShareReply.Done;
    }

    private ShareReply reset(int partitions, Map<Integer, Long> offsets) {
        var start = new ShareCommand.StartOffsets(new ShareCommand.SubscribedTopic("t", 5, partitions), offsets);
        return send(new ShareCommand.Reset("g", List.of(start), List.of(), Optional.of("n"), true));
    }

    private ShareReply configureForKafka(String group) {
        return send(new ShareCommand.Alter(group, Map.of("lease.ms", "100"), List.of(), "n", true));
    }

    private void joinWithKafka(String group) {
        var topics = List.of(new ShareCommand.SubscribedTopic("t", 5, 1));
        send(new ShareCommand.Heartbeat(group, "a", "", topics, "n", RunAs.NONE, Optional.of("host")));
    }

    private List<String> groupNames() {
        return ((ShareReply.Listed) send(new ShareCommand.ListGroups("")))
                .groups().stream().map(ShareReply.GroupSummary::group).toList();
    }

    private void produce(long key, int count) {
        for (int i = 0; i < count; i++) {
            topic.add(new ShareCommand.ScannedMessage(new MessageLocation(PARTITION, topic.size()), key, now, 1));
        }
    }

    private void join(Map<String, String> settings) {
        send(new ShareCommand.Alter("g", settings, List.of(), "n"));
        send(new ShareCommand.Heartbeat("g", "a", "", List.of(new ShareCommand.SubscribedTopic("t", 5, 1)), "n"));
    }

    /** Sends a second request if the first only starts the scans. */
    private List<Long> acquire(String member, int count) {
        List<ShareReply.Lease> leases = List.of();
        for (int i = 0; i < 2 && leases.isEmpty(); i++) {
            leases = ((ShareReply.Acquired)
                            send(new ShareCommand.Acquire("g", member, Set.of(5L), Set.of(), count, 1_000)))
                    .leases();
        }
        return leases.stream().map(lease -> lease.location().offset()).toList();
    }

    private boolean settle(String member, Action action, long offset) {
        var actions = List.of(new ShareCommand.LeaseAction(PARTITION, List.of(offset), action));
        return ((ShareReply.Settled) send(new ShareCommand.Settle("g", member, actions)))
                .notLeased()
                .get(0)
                .isEmpty();
    }

    private ShareReply.PartitionProgress progress() {
        return ((ShareReply.Described) send(new ShareCommand.Describe("g")))
                .partitions()
                .get(0);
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

    private ShareReply send(ShareCommand command) {
        Decision<ShareRecord, ShareReply> decision = machine.handle(command, caller, now);
        collect(decision.change());
        return decision.reply();
    }

    private void collect(StateChange<ShareRecord, ShareReply> change) {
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
                send(new ShareCommand.DeadLettersWritten("g", write.id(), Set.of()));
            } else if (effect instanceof ShareEffect.Scan scan) {
                scan(scan);
            }
        }
    }

    private void scan(ShareEffect.Scan scan) {
        List<ShareCommand.ScannedMessage> source = scan.redrivenTopicId() == 0
                ? topic
                : IntStream.range(0, deadLetters.size())
                        .mapToObj(i -> new MessageLocation(
                                PARTITION, deadLetters.get(i).location().offset(), DEAD_LETTER_TOPIC, i))
                        .map(location -> new ShareCommand.ScannedMessage(location, 1, now, 1))
                        .toList();
        int from = scan.offset() == ShareEffect.LATEST ? source.size() : (int) Math.max(logStart, scan.offset());
        int to = scan.offset() < 0 ? from : Math.min(source.size(), from + scan.recordsMax());
        if (to == scan.offset()) {
            effects.add(scan);
        } else {
            send(new ShareCommand.Scanned("g", scan.id(), source.subList(from, to), to, logStart));
        }
    }
}
