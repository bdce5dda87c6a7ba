package io.millrace.node.routing;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import com.typesafe.config.ConfigFactory;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.PartitionKey;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class LeaderDirectoryTest {
    private static final ActorTestKit KIT = ActorTestKit.create(ManualTime.config()
            .withFallback(ConfigFactory.parseString("akka.actor.provider = local"))
            .withFallback(ConfigFactory.load()));
    private static final int SELF = 1;
    private static final int OTHER = 2;
    private static final PartitionKey PARTITION = new PartitionKey(7, 0);

    private final LeaderView view = new LeaderView();
    private final ActorRef<LeaderDirectory.Command> directory = KIT.spawn(LeaderDirectory.create(SELF, view));
    private final TestProbe<LeaderChanged> changes = KIT.createTestProbe();
    private final ActorRef<PartitionCommand> localRef =
            KIT.<PartitionCommand>createTestProbe().ref();
    private final ActorRef<PartitionCommand> remoteRef =
            KIT.<PartitionCommand>createTestProbe().ref();

    /** The directory of another broker. */
    private final TestProbe<LeaderDirectory.Command> peer = KIT.createTestProbe();

    LeaderDirectoryTest() {
        directory.tell(new LeaderDirectory.Subscribe(changes.ref()));
        register(peer);
    }

    @AfterEach
    void stopDirectory() {
        KIT.stop(directory);
    }

    @AfterAll
    static void shutDown() {
        KIT.shutdownTestKit();
    }

    @Test
    void readyLocalLeaderIsFound() {
        observe(3, OptionalInt.of(SELF), localRef);

        assertThat(leader()).isEqualTo(new Leader(3, OptionalInt.of(SELF), localRef));
    }

    @Test
    void remoteLeaderIsFoundByItsClaim() {
        claim(3, remoteRef);

        assertThat(leader()).isEqualTo(new Leader(3, OptionalInt.of(OTHER), remoteRef));
    }

    @Test
    void highestTermWinsInAnyOrder() {
        claim(5, remoteRef);
        observe(4, OptionalInt.of(SELF), localRef);
        claim(3, remoteRef);
        sync();

        assertThat(view.leaderOf(PARTITION).orElseThrow().term()).isEqualTo(5);
        changes.expectMessage(new LeaderChanged(PARTITION, false));
        assertThat(changes.receiveMessage().partition()).as("no second change").isNotEqualTo(PARTITION);
    }

    @Test
    void followerObservationOfSameTermKeepsLeaderRef() {
        claim(3, remoteRef);
        observe(3, OptionalInt.of(OTHER), null);
        sync();

        assertThat(view.leaderOf(PARTITION).orElseThrow().readyRef()).isEqualTo(remoteRef);
    }

    @Test
    void followerThatBrieflyLosesLeaderKeepsLeaderRef() {
        claim(3, remoteRef);
        observe(3, OptionalInt.empty(), null); // it started a pre-vote and lost
        observe(3, OptionalInt.of(OTHER), null);
        sync();

        assertThat(view.leaderOf(PARTITION).orElseThrow().readyRef()).isEqualTo(remoteRef);
    }

    @Test
    void laterTermWithoutLeaderMakesRequestsWait() {
        claim(3, remoteRef);
        observe(4, OptionalInt.empty(), null);
        sync();

        assertThat(view.leaderOf(PARTITION).orElseThrow().readyRef()).isNull();
    }

    @Test
    void leaderThatStepsDownIsWithdrawnEverywhere() {

        observe(3, OptionalInt.of(SELF), localRef);
        assertThat(nextClaim(peer).ref()).isEqualTo(localRef);

        observe(3, OptionalInt.empty(), null);

        assertThat(nextClaim(peer)).isEqualTo(new LeaderDirectory.Claim(7, 0, 3, SELF, null, List.of()));
        sync();
        assertThat(view.leaderOf(PARTITION).orElseThrow().readyRef()).isNull();
    }

    @Test
    void newDirectoryGetsAllLocalClaims() {
        observe(3, OptionalInt.of(SELF), localRef);
        TestProbe<LeaderDirectory.Command> late = KIT.createTestProbe();

        register(late);

        assertThat(nextClaim(late)).isEqualTo(new LeaderDirectory.Claim(7, 0, 3, SELF, localRef, List.of()));
    }

    @Test
    void leadersOnUnreachableBrokerAreNotUsedUntilItClaimsThemAgain() {
        claim(3, remoteRef);
        directory.tell(new LeaderDirectory.Peers(Map.of()));
        claim(3, remoteRef); // delayed
        register(peer);
        sync();
        assertThat(view.readyLeaderOf(PARTITION)).isEmpty();

        claim(3, remoteRef);
        sync();
        assertThat(view.readyLeaderOf(PARTITION)).isPresent();
    }

    @Test
    void claimsAndWithdrawalsAreRepeatedAfterAPossibleLoss() {
        observe(3, OptionalInt.of(SELF), localRef);
        LeaderDirectory.Claim claim = nextClaim(peer);
        directory.tell(new LeaderDirectory.MessagesLost(OTHER));
        assertThat(nextClaim(peer)).isEqualTo(claim);

        observe(3, OptionalInt.empty(), null);
        LeaderDirectory.Claim withdrawal = nextClaim(peer);
        directory.tell(new LeaderDirectory.MessagesLost(OTHER));
        assertThat(nextClaim(peer)).isEqualTo(withdrawal);
    }

    @Test
    void routersAreNotifiedOfAPossibleLoss() {
        claim(3, remoteRef);
        changes.expectMessage(new LeaderChanged(PARTITION, false));
        directory.tell(new LeaderDirectory.MessagesLost(OTHER));
        changes.expectMessage(new LeaderChanged(PARTITION, true));
    }

    @Test
    void leadersOnRestartedBrokerAreDropped() {
        claim(3, remoteRef);

        register(KIT.createTestProbe());
        sync();

        assertThat(view.leaderOf(PARTITION).orElseThrow().readyRef()).isNull();
    }

    @Test
    void secondClaimOfATermAppliesWhenTheFirstIsWithdrawn() {
        observe(3, OptionalInt.of(SELF), localRef);
        claim(3, remoteRef);
        sync();
        assertThat(view.leaderOf(PARTITION).orElseThrow().readyRef()).isEqualTo(localRef);

        observe(3, OptionalInt.empty(), null);
        sync();
        assertThat(view.leaderOf(PARTITION).orElseThrow().readyRef()).isEqualTo(remoteRef);
    }

    @Test
    void withdrawnSecondClaimNeverApplies() {
        claim(3, remoteRef);
        observe(3, OptionalInt.of(SELF), localRef);
        observe(3, OptionalInt.empty(), null);
        sync();
        assertThat(view.leaderOf(PARTITION).orElseThrow().readyRef()).isEqualTo(remoteRef);

        register(KIT.createTestProbe());
        sync();
        assertThat(view.readyLeaderOf(PARTITION)).isEmpty();
    }

    @Test
    void wakingLeaderStaysKnownIfALocalFollowerLearnsOfItsNewTermFirst() {
        claim(3, remoteRef);
        observe(4, OptionalInt.of(OTHER), null);
        sync();
        assertThat(view.leaderOf(PARTITION).orElseThrow().readyRef()).isEqualTo(remoteRef);
    }

    @Test
    void deletedTopicIsRemoved() {
        claim(3, remoteRef);

        directory.tell(new LeaderDirectory.RemoveTopics(id -> id == 7));
        sync();

        assertThat(view.leaderOf(PARTITION)).isEmpty();
    }

    @Test
    void lateClaimForADeletedTopicGoesWithTheNextDeletion() {
        directory.tell(new LeaderDirectory.RemoveTopics(id -> id == 7));
        claim(3, remoteRef);

        directory.tell(new LeaderDirectory.RemoveTopics(id -> id == 7 || id == 8));
        sync();

        assertThat(view.leaderOf(PARTITION)).isEmpty();
    }

    @Test
    void claimsAreSerializable() {
        LeaderDirectory.Claim leads = new LeaderDirectory.Claim(7, 0, 3, OTHER, remoteRef, List.of());
        LeaderDirectory.Claim withdrawn = new LeaderDirectory.Claim(7, 1, 3, OTHER, null, List.of());

        var _ = KIT.serializationTestKit()
                .verifySerialization(new LeaderDirectory.Claims(1, List.of(leads, withdrawn), OTHER), true);
        var unusedAck = KIT.serializationTestKit().verifySerialization(new LeaderDirectory.ClaimsAck(1, OTHER), true);
    }

    @Test
    void unacknowledgedClaimsAreResent() {

        observe(3, OptionalInt.of(SELF), localRef);
        LeaderDirectory.Claims lost = peer.expectMessageClass(LeaderDirectory.Claims.class);

        ManualTime.get(KIT.system()).timePasses(Duration.ofSeconds(1));
        assertThat(peer.expectMessageClass(LeaderDirectory.Claims.class)).isEqualTo(lost);
        acknowledge(lost);

        ManualTime.get(KIT.system()).timePasses(Duration.ofSeconds(10));
        observe(4, OptionalInt.of(SELF), localRef);
        assertThat(nextClaim(peer).term())
                .as("no resend after the acknowledgement")
                .isEqualTo(4);
    }

    @Test
    void claimsAreCoalescedWhileBatchIsInFlight() {

        observe(3, OptionalInt.of(SELF), localRef);
        LeaderDirectory.Claims first = peer.expectMessageClass(LeaderDirectory.Claims.class);
        observe(4, OptionalInt.of(SELF), localRef);
        observe(5, OptionalInt.of(SELF), localRef);

        acknowledge(first);

        assertThat(peer.expectMessageClass(LeaderDirectory.Claims.class).claims())
                .containsExactly(new LeaderDirectory.Claim(7, 0, 5, SELF, localRef, List.of()));
    }

    @Test
    void receivedClaimsAreAcknowledged() {
        directory.tell(new LeaderDirectory.Claims(
                12, List.of(new LeaderDirectory.Claim(7, 0, 3, OTHER, remoteRef, List.of())), OTHER));

        peer.expectMessage(new LeaderDirectory.ClaimsAck(12, SELF));
    }

    private void register(TestProbe<LeaderDirectory.Command> other) {
        directory.tell(new LeaderDirectory.Peers(Map.of(OTHER, other.ref())));
    }

    private void acknowledge(LeaderDirectory.Claims claims) {
        directory.tell(new LeaderDirectory.ClaimsAck(claims.batchNumber(), OTHER));
    }

    private void observe(long term, OptionalInt leader, @Nullable ActorRef<PartitionCommand> ref) {
        directory.tell(new LeaderDirectory.Observed(
                new LeaderObserved(new ReplicaId("t", 7, 0, SELF), term, leader, Optional.ofNullable(ref), List.of())));
    }

    private void claim(long term, ActorRef<PartitionCommand> ref) {
        directory.tell(new LeaderDirectory.Claims(
                1, List.of(new LeaderDirectory.Claim(7, 0, term, OTHER, ref, List.of())), OTHER));
    }

    private Leader leader() {
        changes.expectMessage(new LeaderChanged(PARTITION, false));
        return view.leaderOf(PARTITION).orElseThrow();
    }

    /** Waits until the directory has processed all earlier messages. */
    private void sync() {
        TestProbe<LeaderChanged> probe = KIT.createTestProbe();
        directory.tell(new LeaderDirectory.Subscribe(probe.ref()));
        PartitionKey marker = new PartitionKey(99, 0);
        directory.tell(new LeaderDirectory.Claims(
                1, List.of(new LeaderDirectory.Claim(99, 0, System.nanoTime(), OTHER, remoteRef, List.of())), OTHER));
        probe.expectMessage(new LeaderChanged(marker, false));
    }

    /** Receives the next claim and acknowledges it. */
    private LeaderDirectory.Claim nextClaim(TestProbe<LeaderDirectory.Command> by) {
        LeaderDirectory.Claims claims = by.expectMessageClass(LeaderDirectory.Claims.class);
        directory.tell(new LeaderDirectory.ClaimsAck(claims.batchNumber(), OTHER));
        return claims.claims().get(0);
    }
}
