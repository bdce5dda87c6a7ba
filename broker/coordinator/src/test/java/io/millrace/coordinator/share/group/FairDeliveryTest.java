package io.millrace.coordinator.share.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareCommand.Action;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.share.lease.CircuitBreaker;
import io.millrace.coordinator.share.protocol.Classification;
import io.millrace.coordinator.share.protocol.Lease;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.share.state.RangeEncoding;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.FairnessKeyBacklog;
import io.millrace.protocol.v1.PriorityBacklog;
import io.millrace.protocol.v1.ShareGroupPartition;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests priorities, fairness and lanes with a tenth of the real limits, so the budget is 15,000 messages. */
class FairDeliveryTest {
    private static final long TOPIC = 5;
    private static final int BACKLOG = 50_000;

    private record Job(int level, String tenant, long key) {}

    private final List<List<Job>> partitions = new ArrayList<>(List.of(new ArrayList<>(), new ArrayList<>()));
    private final List<KeyedRecord<StoredShareRecord>> log = new ArrayList<>();
    private final List<ShareEffect.Scan> scans = new ArrayList<>();
    private final Set<MessageLocation> acknowledged = new HashSet<>();
    private ShareLimits limits = new ShareLimits(10, 10, 15_000, 20_000, 20, 1_000, 2_000, 1L << 30);
    private ShareStateMachine machine = new ShareStateMachine(limits, 1);
    private long now = 1_000;
    private long logStart;
    private boolean rescansHang;

    /** A rescan that starts below this offset does not end. */
    private long localStart;

    /** Whether such a rescan ends with a failure instead. */
    private boolean storeFails;

    private int rescans;
    private int rescannedRecords;

    @Test
    void urgentMessageAndAnotherTenantOvertakeABacklog() {
        produce(0, BACKLOG, i -> new Job(0, "noisy", 0));
        join();
        consume(5, 1);
        failOver();
        produce(0, 1, i -> new Job(0, "quiet", 0));
        produce(0, 1, i -> new Job(9, "noisy", 0));
        assertThat(describe().getLevelsList())
                .extracting(PriorityBacklog::getLevel, PriorityBacklog::getBacklog, PriorityBacklog::getOldestAgeMillis)
                .containsExactly(tuple(9, 1L, 999L), tuple(0, BACKLOG - 4L, 999L));
        assertThat(describe().getLargestKeysList())
                .extracting(FairnessKeyBacklog::getKey)
                .containsExactly("noisy", "quiet");
        assertThat(consume(1, 1)).extracting(Job::level).containsExactly(9);
        assertThat(consume(2, 1)).extracting(Job::tenant).contains("quiet");
        assertThat(machine.load().tracked()).isLessThan(3_000);
        drain();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("slow")
    void tenTenantsGetEqualShares(boolean interleaved) {
        produce(0, BACKLOG, i -> new Job(0, "t" + (interleaved ? i % 10 : i * 10 / BACKLOG), 0));
        produce(1, BACKLOG, i -> new Job(0, "t0", 0));
        join();
        assertThat(count(consume(200, 100), Job::tenant).values()).hasSize(10).allMatch(n -> Math.abs(n - 2_000) <= 20);
    }

    @Test
    void sharesDoNotDependOnTheBrokerThatLeadsATenantsPartition() {
        produce(0, 20_000, i -> new Job(0, "t" + i % 4, 0));
        produce(1, 20_000, i -> new Job(0, "alone", 0));
        join();
        List<Job> jobs = new ArrayList<>();
        for (int i = 0; i < 400; i++) {
            jobs.addAll(settle(acquire(20, i % 2), Action.ACKNOWLEDGE));
        }
        assertThat(count(jobs, Job::tenant).values()).hasSize(5).allMatch(n -> Math.abs(n - 1_000) <= 50);
        now += 1_000; // the leader of partition 0 is unreachable
        for (int i = 0; i < 10; i++) {
            assertThat(acquire(20, 1)).hasSize(20);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 100})
    @Tag("slow")
    void lowerLevelsKeepATenth(int batch) {
        produce(0, BACKLOG, i -> new Job(List.of(0, 3, 9).get(i % 3), "", 0));
        join();
        Map<Integer, Long> counts = count(consume(10_000 / batch, batch), Job::level);
        assertThat(counts.get(3)).isBetween(780L, 820L);
        assertThat(counts.get(0)).isBetween(190L, 210L);
    }

    @Test
    void strictPriorityWaitsForARescanButNotForever() {
        produce(0, BACKLOG, i -> new Job(i % 2 * 9, "", 0));
        join("priority.strict=true");
        assertThat(consume(50, 100)).hasSize(5_000).allMatch(job -> job.level() == 9);
        rescansHang = true;
        assertThat(consume(50, 100)).hasSizeLessThan(5_000).allMatch(job -> job.level() == 9);
        now += 2_000;
        assertThat(consume(1, 100)).hasSize(100);
    }

    @ParameterizedTest
    @ValueSource(strings = {"ordering=key", "priority.strict=true"})
    void lanesDrainWhileThePoolIsFull(String setting) {
        MemoryPool pool = new MemoryPool("pool", limits.poolBytes());
        machine.capacities().forEach(capacity -> capacity.join(pool));
        produce(0, 8_000, i -> new Job(i % 3, "t" + i % 7, 1 + i % 50));
        join(setting);
        consume(2, 10);
        assertThat(machine.load().lanes()).isPositive();

        pool.kind("other").add(MemoryPool.EXEMPT, pool.limit());
        produce(1, 1_000, i -> new Job(i % 3, "t" + i % 7, 100 + i % 50));
        drain();
    }

    @Test
    void streamOfNewTenantsDoesNotStarveAnOldOne() {
        produce(0, 1_000, i -> new Job(0, "old", 0));
        join();
        List<Job> jobs = new ArrayList<>();
        for (int round = 0; round < 200; round++) {
            String tenant = "new" + round;
            produce(0, 1, i -> new Job(0, tenant, 0));
            jobs.addAll(consume(1, 1));
        }
        assertThat(count(jobs, Job::tenant).get("old")).isGreaterThan(10);
    }

    @Test
    void leaseLimitCoversAllLevelsPartitionsAndLastAttempts() {
        produce(0, 100, i -> new Job(i % 10, "a", 0));
        produce(1, 100, i -> new Job(0, "a", 0));
        join("fairness.max.leases=3", "max.retries=1", "retry.backoff.ms=0");
        List<Lease> held = acquire(50);
        failOver();
        assertThat(held).hasSize(3);
        assertThat(acquire(50)).isEmpty();
        settle(held, Action.RELEASE);
        configure("fairness.max.leases=1");
        assertThat(acquire(50)).extracting(Lease::deliveryCount).containsExactly(2);
        assertThat(send(ShareCommands.acquire("g", "b", TOPIC, 50, 0))
                        .getAcquired()
                        .getRunsList())
                .isEmpty();
    }

    @Test
    void tenantWhoseMessagesAllFailLeavesMemoryForOthers() {
        produce(0, BACKLOG, i -> new Job(0, "failing", 0));
        join();
        while (!settle(acquire(500), Action.RELEASE).isEmpty()) {}
        produce(0, 1, i -> new Job(0, "healthy", 0));
        assertThat(consume(1, 1)).extracting(Job::tenant).containsExactly("healthy");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void lastRetriesUseOnlyTheShareOfTheirLevelAndTenant(boolean strict) {
        produce(0, 2_000, i -> new Job(0, "failing", 0));
        join("priority.strict=" + strict, "max.retries=3", "dead.letters=false");
        for (int attempt = 1; attempt <= 3; attempt++) {
            assertThat(releaseAll()).isEqualTo(2_000);
            now += 10_000;
        }

        produce(0, 1, i -> new Job(9, "urgent", 0));
        assertThat(consume(1, 100)).extracting(Job::tenant).containsExactly("urgent");

        produce(1, 10_000, i -> new Job(0, "healthy", 0));
        Map<String, Long> counts = count(consume(100, 100), Job::tenant);
        assertThat(counts.get("healthy")).isBetween(4_800L, 5_200L);
        assertThat(counts.get("failing")).as("each takes a whole poll").isBetween(48L, 52L);
    }

    @ParameterizedTest
    @CsvSource({"10,tenant,none", "160000,tenant,none", "1000,tenant,key", "1,'',none", "1,'',key"})
    @Tag("slow")
    @Tag("full")
    void retriesWithALongBackoffHideNothing(int tenants, String fairnessKey, String ordering) {
        limits = ShareLimits.DEFAULT;
        produce(0, 160_000, i -> new Job(0, "t" + i % tenants, i + 1));
        join("priority=", "fairness.key=" + fairnessKey, "ordering=" + ordering, "retry.backoff.ms=600000");
        assertThat(releaseAll()).isEqualTo(160_000);
        failOver();

        produce(0, 1, i -> new Job(0, "t0", -1));
        acquire(0);
        assertThat(consume(2, 100)).extracting(Job::key).containsExactly(-1L);
        assertThat(progress().getDelayed()).isEqualTo(160_000);
        assertThat(describe().getMemoryFull()).isFalse();
        now += 599_999;
        assertThat(consume(2, 100)).isEmpty();

        now += 600_000 / 16;
        acquire(0);
        for (List<Lease> leases = acquire(500); !leases.isEmpty(); leases = acquire(500)) {
            assertThat(leases).allMatch(lease -> lease.deliveryCount() == 2);
            settle(leases, Action.ACKNOWLEDGE);
        }
        assertThat(drain()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"none", "key"})
    void morePostponedMessagesThanCanBeTrackedHideNothingAndKeepTheirRetries(String ordering) {
        int count = limits.groupTrackedMax() + 1_000;
        long delayMillis = 30 * 86_400_000L;
        produce(0, count, i -> new Job(0, "", i + 1));
        join("priority=", "fairness.key=", "ordering=" + ordering, "max.retries=1", "last.retry.isolated=false");
        acquire(0);
        for (List<Lease> leases = acquire(500); !leases.isEmpty(); leases = acquire(500)) {
            var offsets = leases.stream().map(it -> it.location().offset()).toList();
            var action = ShareCommands.leaseAction(leases.get(0).location().partition(), offsets, Action.POSTPONE);
            send(ShareCommands.settle("g", "a", action.setDelayMillis(delayMillis)));
        }
        failOver();

        produce(0, 1, i -> new Job(0, "", -1));
        acquire(0);
        assertThat(consume(2, 100)).extracting(Job::key).containsExactly(-1L);
        assertThat(progress().getDelayed()).isEqualTo(count);
        now += delayMillis - 1;
        assertThat(consume(2, 100)).isEmpty();

        now += delayMillis / 16;
        assertThat(releaseAll()).isEqualTo(count);
        assertThat(progress().getDelayed()).as("each has a retry left").isEqualTo(count);
    }

    @Test
    void retryInALaneBlocksItsKeyAndFollowsAClockThatIsSetBack() {
        now = 1_000_000_000;
        produce(0, 2_000, i -> new Job(0, "", i + 1));
        join("priority=", "fairness.key=", "ordering=key", "retry.backoff.ms=10000");
        releaseAll();
        now = 1_000;
        failOver();
        produce(0, 1, i -> new Job(9, "", 1));
        assertThat(consume(2, 100)).isEmpty();

        now += 11_000;
        acquire(0);

        assertThat(drain())
                .filteredOn(job -> job.key() == 1)
                .extracting(Job::level)
                .containsExactly(0, 9);
    }

    /** The retries cannot go to lanes, because each key has a second message. */
    @Test
    void tenantsAtTheBoundAreReportedAndHideOnlyTheirOwnMessages() {
        produce(0, 30_000, i -> new Job(0, "t" + i / 2 % 10, i / 2 + 1));
        join("ordering=key");
        releaseAll();

        produce(0, 5_000, i -> new Job(0, "healthy", 0));
        produce(0, 1, i -> new Job(9, "t0", 0));

        assertThat(consume(1, 1)).extracting(Job::level).containsExactly(9);
        assertThat(count(consume(200, 100), Job::tenant)).containsEntry("healthy", 5_000L);
        assertThat(describe().getMemoryFull()).isTrue();
        failOver();
        assertThat(machine.load().fullGroups()).containsExactly("g");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "level"})
    void manyLastRetriesHoldUpNeitherTheirOwnFlowNorLowerLevels(String priority) {
        produce(0, 20_000, i -> new Job(9, "", 0));
        join("priority=" + priority, "fairness.key=", "max.retries=1");
        releaseAll();
        now += 2_000;
        acquire(0);
        produce(0, 100, i -> new Job(0, "", 0));

        assertThat(count(consume(20, 100), Job::level).get(0)).isEqualTo(100);
    }

    @ParameterizedTest
    @ValueSource(ints = {10, 100})
    void workForEachJobDoesNotGrowWithTheLanes(int tenants) {
        int jobs = 10_000;
        spread(10, jobs, tenants);
        join();
        assertThat(machine.load().lanes()).isGreaterThan(9 * tenants);
        long checksBefore = machine.laneChecks();

        assertThat(consume(jobs / 20, 10)).hasSize(jobs / 2);

        assertThat(machine.laneChecks() - checksBefore).isLessThan(5L * jobs / 2);
        assertThat(rescannedRecords).as("about one for each delivery").isLessThan(jobs / 2 + limits.readAhead());
        assertThat(rescannedRecords / rescans).as("records in a rescan").isGreaterThan(25);
        drain();
    }

    @Test
    void flowsTakeTheirTurnsInTheSamePartitionsAndReachAll() {
        joinWithTenTenantsInHundredPartitions();

        assertThat(consume(100, 100)).hasSize(10_000);

        assertThat(rescannedRecords / rescans).as("records in a rescan").isGreaterThan(50);
        drain();
    }

    @Test
    void consumerOfOnePartitionGetsAllItsJobsWhileTheReadAheadIsElsewhere() {
        joinWithTenTenantsInHundredPartitions();

        List<Job> jobs = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            jobs.addAll(settle(acquire(20, 77), Action.ACKNOWLEDGE));
        }

        assertThat(jobs).hasSize(200);
    }

    /** Each tenant's jobs are consecutive, so the order of the log would serve one tenant after another. */
    @ParameterizedTest
    @ValueSource(ints = {2, 10})
    @Tag("slow")
    void tenantsWithJobsInEveryPartitionGetEqualShares(int jobsEach) {
        limits = new ShareLimits(10, 100, 15_000, 20_000, 20, 1_000, 2_000, 1L << 30);
        spread(100, 0, 1);
        for (int partition = 0; partition < 100; partition++) {
            produce(partition, 100 * jobsEach, i -> new Job(0, "t" + i / jobsEach, 0));
        }
        join();

        Map<String, Long> counts = count(consume(50, 100), Job::tenant);

        assertThat(counts.values()).hasSize(100).allMatch(n -> Math.abs(n - 50) <= 10);
        assertThat(describe().getMemoryFull()).isFalse();
        failOver();
        acquire(0);
        drain();
    }

    @Test
    void flowWhoseReadAheadIsUnreachableIsServedFromItsOtherPartitions() {
        spread(10, 20_000, 500);
        join();
        now += 1_000;

        int delivered = 0;
        for (int i = 0; i < 200; i++) {
            delivered += settle(acquire(20, 9), Action.ACKNOWLEDGE).size();
        }

        assertThat(delivered).isEqualTo(2_000);
    }

    /** With a tenth of the real limits, 10 partitions correspond to 100. */
    @ParameterizedTest
    @ValueSource(ints = {200, 2_000, 10_000})
    void urgentJobIsFoundWhenTenantsFillTheMemory(int tenants) {
        spread(10, 40_000, tenants);
        join();

        for (int i = 0; i < 30; i++) {
            produce(i % 10, 1, n -> new Job(9, "t0", 0));
            assertThat(consume(1, 200)).hasSize(200).extracting(Job::level).contains(9);
        }
    }

    @Test
    void lanesOnTheLocalDiskAreReadWhileTheObjectStoreIsDown() {
        produce(0, 10_000, i -> new Job(0, "t" + i % 10, 0));
        join();
        localStart = 10_000;
        produce(0, 2_000, i -> new Job(0, "new", 0));
        produce(0, 2_000, i -> new Job(9, "urgent", 0));

        List<Job> jobs = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            jobs.addAll(consume(5, 500));
            now += 1_000;
        }

        assertThat(count(jobs, Job::tenant)).containsEntry("new", 2_000L).containsEntry("urgent", 2_000L);
        localStart = 0;
        acquire(0);
        drain();
    }

    /** The tracked jobs are still in a cache, so the tiered lanes become low one after another. */
    @Test
    void failedRescansDoNotHoldUpTheLanesOnTheLocalDisk() {
        produce(0, 10_000, i -> new Job(0, "t" + i % 100, 0));
        join();
        localStart = 10_000;
        storeFails = true;
        for (int i = 0; i < 20; i++) {
            consume(1, 1);
            now += 1_000;
        }

        produce(0, 500, i -> new Job(0, "new", 0));
        List<Job> jobs = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            jobs.addAll(consume(5, 100));
            now += 1_000;
        }

        assertThat(count(jobs, Job::tenant)).containsEntry("new", 500L);
        localStart = 0;
        now += 5_000;
        acquire(0);
        drain();
    }

    @Test
    void tieredTenantsTakeNoTurnsWhileTheObjectStoreIsDown() {
        produce(0, 1_000, i -> new Job(i % 2, "t" + i % 100, 0));
        join();
        failNextRead(1_000);
        failNextRead(0); // A timeout does not say where the local disk begins.

        produce(0, 50, i -> new Job(0, "new", 0));

        assertThat(consume(50, 1)).hasSize(50).allMatch(job -> job.tenant().equals("new"));
        assertThat(drain()).as("the store is back").hasSize(1_000);
    }

    /** A read can time out because a leader is elected, or because a passive replica starts slowly. */
    @Test
    void partitionIsAvoidedOnlyForAsLongAsItsReadsHaveBeenFailing() {
        produce(0, 100, i -> new Job(9, "urgent", 0));
        produce(1, 1_000, i -> new Job(0, "bulk", 0));
        join();

        failNextRead(0);
        assertThat(consume(1, 1)).extracting(Job::tenant).containsExactly("bulk");
        now += 1_000;
        assertThat(consume(2, 1)).extracting(Job::tenant).contains("urgent");

        now += 4_000;
        failNextRead(0);
        now += 4_999;
        assertThat(consume(2, 1)).extracting(Job::tenant).containsOnly("bulk");
        now += 1;
        assertThat(consume(2, 1)).extracting(Job::tenant).contains("urgent");
    }

    private void failNextRead(long localStartOffset) {
        MessageLocation at = acquire(1).get(0).location();
        var failure = ShareCommands.leaseAction(at.partition(), List.of(at.offset()), Action.UNREADABLE);
        send(ShareCommands.settle("g", "a", failure.setLocalStartOffset(localStartOffset)));
    }

    /** Gives each tenant the same number of jobs in each partition. */
    private void joinWithTenTenantsInHundredPartitions() {
        limits = new ShareLimits(10, 100, 15_000, 20_000, 20, 1_000, 2_000, 1L << 30);
        spread(100, 0, 1);
        for (int partition = 0; partition < 100; partition++) {
            produce(partition, 200, i -> new Job(0, "t" + i % 10, 0));
        }
        join();
    }

    private void spread(int partitionCount, int jobs, int tenants) {
        while (partitions.size() < partitionCount) {
            partitions.add(new ArrayList<>());
        }
        for (int partition = 0; partition < partitionCount; partition++) {
            int first = partition * jobs / partitionCount;
            produce(partition, jobs / partitionCount, i -> new Job(0, "t" + (first + i) % tenants, 0));
        }
    }

    private int releaseAll() {
        acquire(0);
        int count = 0;
        for (List<Lease> leases = acquire(500); !leases.isEmpty(); leases = acquire(500)) {
            count += settle(leases, Action.RELEASE).size();
        }
        return count;
    }

    @Test
    void keyOrderOutranksPriorityAlsoInALane() {
        produce(0, BACKLOG, i -> new Job(0, "", i + 1));
        produce(0, 1, i -> new Job(9, "", BACKLOG));
        produce(0, 1, i -> new Job(9, "", -1));
        join("ordering=key");
        failOver();
        produce(0, 1, i -> new Job(8, "other", BACKLOG));
        assertThat(consume(1, 1)).extracting(Job::key).containsExactly(-1L);
        assertThat(drain())
                .filteredOn(job -> job.key() == BACKLOG)
                .extracting(Job::level)
                .containsExactly(0, 9, 8);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "tenant"})
    @Tag("slow")
    void blockedKeyWithALongBacklogDoesNotStopOtherKeys(String fairnessKey) {
        produce(0, BACKLOG, i -> new Job(0, "", i % 100 == 99 ? i : 1));
        join("ordering=key", "priority=", "fairness.key=" + fairnessKey);
        List<Lease> blocking = acquire(1);
        assertThat(consume(20, 100)).hasSize(BACKLOG / 100);
        settle(blocking, Action.ACKNOWLEDGE);
        assertThat(consume(5_000, 100)).hasSize(5_000);
        configure("ordering=none", "fairness.key=");
        drain();
    }

    @Test
    @Tag("slow")
    void millionTenantsTakeBoundedMemoryAndHideNoUrgentMessage() {
        limits = ShareLimits.DEFAULT;
        produce(0, 1_000_000, i -> new Job(0, "t" + i, 0));
        produce(0, 1, i -> new Job(9, "last", 0));
        join();
        assertThat(consume(1, 1)).extracting(Job::tenant).containsExactly("last");
        assertThat(consume(100, 1_000)).hasSize(100_000);
        assertThat(progress().getBacklog()).isEqualTo(900_000);
        assertThat(machine.load().tracked()).isLessThanOrEqualTo(limits.groupTrackedMax());
    }

    @Test
    @Tag("slow")
    void tenantWithManyRecordKeysKeepsItsShareBesideOneWithFew() {
        produce(0, BACKLOG, i -> new Job(0, "noisy", 1 + i % 50));
        join("ordering=key");
        produce(0, 1_000, i -> new Job(0, "quiet", 100 + i));
        assertThat(count(consume(100, 10), Job::tenant).get("quiet")).isBetween(490L, 510L);
        drain();
    }

    @Test
    void retentionAndExpiryReachTheMessagesInLanes() {
        produce(0, BACKLOG, i -> new Job(0, "t" + i % 3, 0));
        join();
        logStart = 30_000;
        produce(0, 1, i -> new Job(0, "t0", 0));
        assertThat(List.of(
                        progress().getLost(),
                        progress().getStartOffset(),
                        progress().getBacklog()))
                .containsExactly(30_000L, 30_000L, 20_001L);
        configure("ttl.ms=1", "dead.letters=false");
        assertThat(consume(50, 100)).isEmpty();
        assertThat(progress().getBacklog()).isZero();
    }

    @Test
    void resetDiscardsLanesAndTheirRescans() {
        produce(0, BACKLOG, i -> new Job(0, "", 0));
        join();
        rescansHang = true;
        consume(5, 100);
        send(ShareCommands.leave("g", "a"));
        var start = ShareCommands.startOffsets(ShareCommands.subscribedTopic("t", TOPIC, 2), Map.of(0, 0L));
        assertThat(send(ShareCommands.reset("g", List.of(start), List.of())).hasWasReset())
                .isTrue();
        acknowledged.clear();
        heartbeat();
        rescansHang = false;
        drain();
    }

    @Test
    void lowerLevelOfAKeyAtItsLeaseLimitKeepsItsShare() {
        produce(0, 1_000, i -> new Job(i % 2, "a", 0));
        join("fairness.max.leases=1");
        assertThat(count(consume(200, 10), Job::level).get(0)).isBetween(18L, 22L);
    }

    @Test
    void urgentBurstIsNotSlowedByManyTenantsOfALowerLevel() {
        produce(0, 10_000, i -> new Job(0, "t" + i % 300, 0));
        produce(0, 10_000, i -> new Job(9, "urgent", 0));
        join();
        assertThat(count(consume(50, 100), Job::level).get(9)).isGreaterThan(4_400);
    }

    @Test
    void freedLeaseGoesToAnUrgentMessageOnAnotherBroker() {
        produce(0, 100, i -> new Job(0, "a", 0));
        join("fairness.max.leases=1");
        List<Lease> held = acquire(1, 0);
        produce(1, 1, i -> new Job(9, "a", 0));
        assertThat(acquire(1, 1)).isEmpty();
        settle(held, Action.ACKNOWLEDGE);
        assertThat(acquire(1, 0)).isEmpty();
        assertThat(acquire(1, 1)).hasSize(1);
    }

    @Test
    void consumerThatAsksOneBrokerAtATimeIsSentOnWithoutAWait() {
        produce(0, 10, i -> new Job(0, "", 0));
        produce(1, 10, i -> new Job(9, "", 0));
        join();
        settle(acquire(1, 1), Action.ACKNOWLEDGE);
        ShareCommand.Builder command = ShareCommands.acquire("g", "a", TOPIC, 1, 0);
        command.getAcquireBuilder().addPartitions(CommonMessages.encode(new PartitionKey(TOPIC, 0)));
        var decision = machine.handle(command.build(), now + 10_000);
        assertThat(decision.reply().getAcquired().getRunsList()).isEmpty();
        assertThat(decision.deferral()).isEmpty();
        assertThat(machine.handle(command.build(), now + 11_000).deferral())
                .as("it has not got there")
                .isPresent();
    }

    @Test
    void tenantIsAlsoServedFromThePartitionThatItSharesWithOthers() {
        produce(0, 30_000, i -> new Job(0, "t" + i % 3, 0));
        produce(1, 30_000, i -> new Job(0, "t0", 0));
        join();
        List<Job> shared = new ArrayList<>();
        for (int i = 0; i < 400; i++) {
            settle(acquire(20, 1), Action.ACKNOWLEDGE);
            shared.addAll(settle(acquire(20, 0), Action.ACKNOWLEDGE));
        }
        assertThat(count(shared, Job::tenant).get("t0")).isGreaterThan(400);
    }

    @Test
    void otherGroupsThatFillTheCoordinatorDoNotHideUrgentMessages() {
        produce(0, BACKLOG, i -> new Job(0, "t" + i, 0));
        join();
        for (int i = 0; i < 60; i++) {
            send(ShareCommands.heartbeat(
                    "g" + i, "a", List.of(ShareCommands.subscribedTopic("t", TOPIC, 1)), RunAs.NONE));
            send(ShareCommands.acquire("g" + i, "a", TOPIC, 1, 0));
        }
        for (int i = 0; i < 3; i++) {
            produce(0, 2, n -> new Job(9 * n, "late", 0));
            assertThat(consume(1, 1)).extracting(Job::level).containsExactly(9);
        }
    }

    @Test
    void lastAttemptThatNoMemberMayTakeDoesNotStopItsKey() {
        produce(0, 10, i -> new Job(0, "a", 0));
        join("fairness.max.leases=1", "max.retries=1", "retry.backoff.ms=0");
        acquire(1);
        now += 30_000;
        drain();
    }

    @Test
    void stoppedGroupsWithABacklogLeaveMemoryForANewOne() {
        limits = ShareLimits.DEFAULT;
        produce(0, BACKLOG, i -> new Job(0, "", 0));
        load();
        for (int i = 0; i < 30; i++) {
            send(ShareCommands.heartbeat(
                    "g" + i, "a", List.of(ShareCommands.subscribedTopic("t", TOPIC, 1)), RunAs.NONE));
            send(ShareCommands.acquire("g" + i, "a", TOPIC, 1, 0));
        }
        heartbeat();
        acquire(0);
        for (int i = 0; i < 10; i++) {
            assertThat(acquire(200)).hasSize(200);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 10})
    void oneFailingTenantDoesNotPauseTheOthers(int tenants) {
        produce(0, 100 * tenants, i -> new Job(0, "t" + i % tenants, 0));
        join("circuit.breaker.failure.percent=50");
        for (int request = 0; request < 20 && acknowledged.size() < 100 * (tenants - 1); request++) {
            Map<Boolean, List<Lease>> byFailure = acquire(200).stream()
                    .collect(Collectors.partitioningBy(
                            it -> jobAt(it.location()).tenant().equals("t0")));
            settle(byFailure.getOrDefault(true, List.of()), Action.RELEASE);
            assertThat(describe().getPaused()).isFalse();
            settle(byFailure.getOrDefault(false, List.of()), Action.ACKNOWLEDGE);
        }
        assertThat(acknowledged).hasSize(100 * (tenants - 1));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 10, 100})
    void outagePausesTheGroupWithAnyNumberOfTenants(int tenants) {
        produce(0, 1_000, i -> new Job(0, "t" + i % tenants, 0));
        join("circuit.breaker.failure.percent=50");
        consume(5, 100);
        for (int i = 0; i < CircuitBreaker.WINDOW / 2; i++) {
            assertThat(settle(acquire(1), Action.RELEASE)).hasSize(1);
        }
        assertThat(describe().getPaused()).isTrue();
    }

    @Test
    void outageWhoseJobsFailAfterATimeoutPausesTheGroup() {
        produce(0, 1_000, i -> new Job(0, "t" + i % 100, 0));
        join("circuit.breaker.failure.percent=50", "lease.ms=600000");
        List<Lease> prefetched = acquire(50);

        for (Lease lease : prefetched.subList(0, CircuitBreaker.WINDOW)) {
            now += 5_000;
            settle(List.of(lease), Action.RELEASE);
        }

        assertThat(describe().getPaused()).isTrue();
    }

    @Test
    void failingTenantDoesNotPauseAnotherWhoseJobsAreSlow() {
        produce(0, 100, i -> new Job(0, i % 2 == 0 ? "failing" : "healthy", 0));
        join("circuit.breaker.failure.percent=50");

        for (int i = 0; i < 2 * CircuitBreaker.WINDOW; i++) {
            List<Lease> leases = acquire(1);
            now += 15_000;
            boolean fails = jobAt(leases.get(0).location()).tenant().equals("failing");
            settle(leases, fails ? Action.RELEASE : Action.ACKNOWLEDGE);
            assertThat(describe().getPaused()).isFalse();
        }
    }

    @Test
    void urgentFailingTenantDoesNotPauseTheGroupAgainAfterAnotherTenantsProbe() {
        produce(0, 100, i -> new Job(9, "failing", 0));
        join("circuit.breaker.failure.percent=50", "priority.strict=true");
        settle(acquire(20), Action.RELEASE);
        produce(0, 10, i -> new Job(0, "healthy", 0));
        now += 30_000;
        assertThat(consume(1, 20)).extracting(Job::tenant).containsExactly("healthy");

        assertThat(settle(acquire(20), Action.RELEASE)).allMatch(job -> job.level() == 9);

        assertThat(describe().getPaused()).isFalse();
    }

    @Test
    void probesDoNotStayWithAFailingTenant() {
        produce(0, 1, i -> new Job(0, "idle", 0));
        join("circuit.breaker.failure.percent=50");
        consume(1, 1);
        now += 10_000;
        produce(0, 100, i -> new Job(9, "failing", 0));
        settle(acquire(20), Action.RELEASE);
        assertThat(describe().getPaused()).as("the only active tenant fails").isTrue();

        produce(0, 10, i -> new Job(0, i % 2 == 0 ? "broken" : "working", 0));
        produce(0, 10, i -> new Job(0, "gone", 0));
        List<Job> probes = new ArrayList<>();
        for (Action outcome : List.of(Action.RELEASE, Action.ACKNOWLEDGE)) {
            now += 30_000;
            probes.addAll(settle(acquire(20), outcome));
        }
        assertThat(probes).extracting(Job::tenant).containsExactly("gone", "working");
        assertThat(describe().getPaused()).isFalse();
    }

    private void produce(int partition, int count, IntFunction<Job> job) {
        for (int i = 0; i < count; i++) {
            partitions.get(partition).add(job.apply(i));
        }
        runScans();
    }

    private void join(String... settings) {
        load();
        configure("priority=level", "fairness.key=tenant");
        configure(settings);
        heartbeat();
        acquire(0);
    }

    private void configure(String... settings) {
        var changes =
                Arrays.stream(settings).map(it -> it.split("=", 2)).collect(Collectors.toMap(it -> it[0], it -> it[1]));
        assertThat(send(ShareCommands.alter("g", changes)).hasDescribed()).isTrue();
    }

    private void heartbeat() {
        send(ShareCommands.heartbeat(
                "g", "a", List.of(ShareCommands.subscribedTopic("t", TOPIC, partitions.size())), RunAs.NONE));
    }

    private void load() {
        scans.clear();
        machine = new ShareStateMachine(limits, 1);
        log.forEach(machine::replay);
        machine.start(now, now);
        collect(machine.metadataChanged(ClusterMetadata.EMPTY, now));
    }

    /** Lists the messages one by one, because a replay does not restore the borders of ranges. */
    private static List<Object> contentsOf(List<KeyedRecord<StoredShareRecord>> snapshot) {
        List<Object> contents = new ArrayList<>();
        for (KeyedRecord<StoredShareRecord> record : snapshot) {
            if (record.value().hasMessages()) {
                RangeEncoding.forEach(record.value().getMessages(), contents::add);
            } else {
                contents.add(record);
            }
        }
        return contents;
    }

    /** Checks that the log leads to the same state, also with a checkpoint at its end. */
    private void failOver() {
        var before = machine.snapshot("g");
        for (int i = 0; i < 2; i++) {
            load();
            assertThat(contentsOf(machine.snapshot("g")).equals(contentsOf(before)))
                    .isTrue();
            log.addAll(before);
        }
        heartbeat();
    }

    private List<Lease> acquire(int count, int... only) {
        ShareCommand.Builder command = ShareCommands.acquire("g", "a", TOPIC, count, 0);
        for (int partition : only) {
            command.getAcquireBuilder()
                    .setWholeBatches(true)
                    .addPartitions(CommonMessages.encode(new PartitionKey(TOPIC, partition)));
        }
        return Lease.listOf(send(command).getAcquired());
    }

    private List<Job> settle(List<Lease> leases, Action action) {
        List<MessageLocation> locations = leases.stream().map(Lease::location).toList();
        assertThat(action != Action.ACKNOWLEDGE || locations.stream().allMatch(acknowledged::add))
                .as("delivered once")
                .isTrue();
        locations.stream()
                .collect(Collectors.groupingBy(
                        MessageLocation::partition, Collectors.mapping(MessageLocation::offset, Collectors.toList())))
                .forEach((partition, offsets) ->
                        send(ShareCommands.settle("g", "a", ShareCommands.leaseAction(partition, offsets, action))));
        return locations.stream().map(this::jobAt).toList();
    }

    private List<Job> consume(int requests, int batch) {
        List<Job> jobs = new ArrayList<>();
        for (int i = 0; i < requests; i++) {
            jobs.addAll(settle(acquire(batch), Action.ACKNOWLEDGE));
        }
        return jobs;
    }

    private List<Job> drain() {
        List<Job> jobs = new ArrayList<>();
        while (jobs.addAll(consume(1, 500))) {}
        assertThat(acknowledged.size())
                .isEqualTo(partitions.stream().mapToInt(List::size).sum());
        assertThat(machine.load().tracked()).isZero();
        return jobs;
    }

    private static <K> Map<K, Long> count(List<Job> jobs, Function<Job, K> key) {
        return jobs.stream().collect(Collectors.groupingBy(key, Collectors.counting()));
    }

    private ShareReply.Described describe() {
        return send(ShareCommands.describe("g")).getDescribed();
    }

    private ShareGroupPartition progress() {
        return describe().getPartitions(0).getSummary();
    }

    private ShareReply send(ShareCommand.Builder command) {
        var decision = machine.handle(command.build(), now);
        decision.deferral().ifPresent(deferral -> machine.waitEnded(deferral.waitKey())); // the request does not wait
        collect(decision.change());
        runScans();
        return decision.reply();
    }

    private void collect(StateChange<KeyedRecord<StoredShareRecord>, ShareReply> change) {
        assertThat(machine.load().tracked()).isLessThan(limits.trackedMax() + 60 * limits.groupTrackedMin());
        log.addAll(change.records());
        change.effects().stream()
                .filter(ShareEffect.Scan.class::isInstance)
                .map(ShareEffect.Scan.class::cast)
                .forEach(scans::add);
    }

    private void runScans() {
        for (int count = 0; ; count++) {
            assertThat(count).as("scans without a pause").isLessThan(10_000);
            var next = scans.stream()
                    .filter(it -> it.offsets().isEmpty()
                            ? it.offset() < endOf(it)
                            : !rescansHang && (storeFails || it.offset() >= localStart))
                    .findFirst();
            if (next.isEmpty()) {
                return;
            }
            scans.remove(next.get());
            rescans += next.get().offsets().isEmpty() ? 0 : 1;
            rescannedRecords += next.get().offsets().size();
            collect(machine.effectEnded(read(next.get()), now));
        }
    }

    private ShareResult read(ShareEffect.Scan scan) {
        if (scan.offset() < 0) {
            return new ShareResult.Scanned(scan.group(), scan.id(), List.of(), 0, 0);
        }
        if (!scan.offsets().isEmpty() && scan.offset() < localStart) {
            return new ShareResult.StoreUnavailable(scan.group(), scan.id(), localStart);
        }
        List<Long> offsets = scan.offsets().isEmpty()
                ? LongStream.range(scan.offset(), endOf(scan))
                        .limit(scan.recordsMax())
                        .boxed()
                        .toList()
                : scan.offsets();
        var found = offsets.stream()
                .filter(offset -> offset >= logStart)
                .map(offset -> scanned(new MessageLocation(scan.partition(), offset), scan.classification()))
                .toList();
        return new ShareResult.Scanned(scan.group(), scan.id(), found, offsets.get(offsets.size() - 1) + 1, logStart);
    }

    private StoredShareMessage scanned(MessageLocation at, Classification expressions) {
        Job job = jobAt(at);
        return at.toStored()
                .setKeyHash(job.key() << Integer.SIZE)
                .setTimestampMillis(1)
                .setSizeBytes(1)
                .setLevel(expressions.priority().isEmpty() ? 0 : job.level())
                .setFairnessKey(expressions.fairnessKey().isEmpty() ? "" : job.tenant())
                .build();
    }

    private int endOf(ShareEffect.Scan scan) {
        return partitions.get(scan.partition().partition()).size();
    }

    private Job jobAt(MessageLocation at) {
        return partitions.get(at.partition().partition()).get((int) at.offset());
    }
}
