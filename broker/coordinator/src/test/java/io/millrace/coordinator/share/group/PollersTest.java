package io.millrace.coordinator.share.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.PollOrigin;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.node.capacity.Capacity;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how a group reports the workers that poll it. */
class PollersTest {
    private static final PartitionKey PARTITION = new PartitionKey(5, 0);
    private static final ShareCommand.SubscribedTopic TOPIC = ShareCommands.subscribedTopic("t", 5, 1);

    private final ShareStateMachine machine = new ShareStateMachine(ShareLimits.DEFAULT, 1);
    private final Deque<ShareEffect.Scan> scans = new ArrayDeque<>();
    private long now = 1;
    private int polls;
    private int records;

    @BeforeEach
    void create() {
        var alter = ShareCommands.alter("g", Map.of());
        alter.getAlterBuilder().addTopics(TOPIC);
        send(alter);
        apply(machine.effectEnded(new ShareResult.Scanned("g", scans.remove().id(), List.of(), 0, 0), now));
    }

    @Test
    void eachConnectionThatWaitsOrHoldsMessagesIsAWorker() {
        pollAndWait("10.0.0.1", 1);
        produce(3);
        pollBriefly("10.0.0.1", 1);
        pollBriefly("10.0.0.1", 2);
        pollAndWait("10.0.0.1", 65_535);
        pollAndWait("::1", 1);

        assertThat(workers()).containsExactlyInAnyOrder("10.0.0.1:1=2", "10.0.0.1:2=1", "10.0.0.1:65535=0", "::1:1=0");
        assertThat(listedMembers(false)).isEqualTo(4);
        assertThat(listedMembers(true)).isZero();
    }

    @Test
    void hostThatOpensAConnectionForEachPollIsOneWorkerAndCausesNoWrite() {
        pollBriefly("10.0.0.1", 1);
        records = 0;
        for (int port = 2; port <= 100; port++) {
            pollBriefly("10.0.0.1", port);
        }
        pollBriefly("10.0.0.2", 7);

        assertThat(workers()).containsExactlyInAnyOrder("10.0.0.1:100=0", "10.0.0.2:7=0");
        assertThat(records).isZero();
    }

    @Test
    void silentHostIsForgottenUnlessItHoldsAMessage() {
        pollAndWait("10.0.0.1", 1);
        produce(1);
        long bytesBefore = memberBytes();
        pollBriefly("10.0.0.2", 1);
        assertThat(memberBytes()).isGreaterThan(bytesBefore);

        now += 60_000;
        apply(machine.expire(now));

        assertThat(workers()).containsExactly("10.0.0.1:1=1");
        assertThat(memberBytes()).isEqualTo(bytesBefore);
    }

    @Test
    void hostsBeyondTheLimitAreServedButNotReported() {
        for (int i = 0; i < ShareLimits.DEFAULT.membersMax(); i++) {
            pollBriefly("host-" + i, 1);
        }
        long bytesAtLimit = memberBytes();
        produce(1);

        assertThat(pollBriefly("late", 1).getAcquired().getRunsCount()).isOne();
        assertThat(workers()).hasSize(ShareLimits.DEFAULT.membersMax()).noneMatch(it -> it.startsWith("late"));
        assertThat(memberBytes()).isEqualTo(bytesAtLimit);
    }

    @Test
    void pollersDoNotPreventADeletion() {
        pollBriefly("10.0.0.1", 1);

        assertThat(send(ShareCommands.delete("g")).reply().hasDone()).isTrue();
        assertThat(memberBytes()).isZero();
    }

    private long memberBytes() {
        Capacity members = machine.capacities().get(1);
        return members.used();
    }

    private List<String> workers() {
        return send(ShareCommands.describe("g")).reply().getDescribed().getPollersList().stream()
                .map(ShareReply.MemberSummary::getMember)
                .map(worker -> worker.getMemberId() + "=" + worker.getLeased())
                .toList();
    }

    private int listedMembers(boolean kafka) {
        var list =
                ShareCommand.newBuilder().setKafka(kafka).setListGroups(ShareCommand.ListGroups.getDefaultInstance());
        return send(list).reply().getListed().getGroups(0).getMembers();
    }

    private Decision<KeyedRecord<StoredShareRecord>, ShareReply> pollAndWait(String host, int port) {
        ShareCommand.Builder poll = ShareCommands.poll("g", "poll-" + ++polls, TOPIC, 1);
        poll.getAcquireBuilder()
                .setRequestId(PollOrigin.of(host, port).requestId(-polls))
                .getPollBuilder()
                .setHost(host)
                .setLeaseMillis(3_600_000);
        return send(poll);
    }

    private ShareReply pollBriefly(String host, int port) {
        var decision = pollAndWait(host, port);
        decision.deferral().ifPresent(wait -> machine.waitEnded(wait.waitKey()));
        return decision.reply();
    }

    private void produce(int count) {
        var messages = LongStream.range(0, count)
                .mapToObj(offset -> ShareCommands.scannedMessage(new MessageLocation(PARTITION, offset), 0, now, 1))
                .toList();
        apply(machine.effectEnded(new ShareResult.Scanned("g", scans.remove().id(), messages, count, 0), now));
    }

    private Decision<KeyedRecord<StoredShareRecord>, ShareReply> send(ShareCommand.Builder command) {
        var decision = machine.handle(command.build(), now);
        apply(decision.change());
        return decision;
    }

    private void apply(StateChange<KeyedRecord<StoredShareRecord>, ShareReply> change) {
        records += change.records().size();
        change.effects().stream()
                .filter(ShareEffect.Scan.class::isInstance)
                .forEach(effect -> scans.add((ShareEffect.Scan) effect));
    }
}
