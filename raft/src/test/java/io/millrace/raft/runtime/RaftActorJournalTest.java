package io.millrace.raft.runtime;

import static io.millrace.raft.runtime.RaftActorTest.SECOND;
import static io.millrace.raft.runtime.RaftActorTest.SELF;
import static io.millrace.raft.runtime.RaftActorTest.THIRD;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.FishingOutcomes;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.persistence.testkit.javadsl.EventSourcedBehaviorTestKit;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.routing.MemberId;
import io.millrace.raft.routing.TestMemberId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests recovery from every prefix of the journal, combined with every log that can exist alongside it. A crash can
 * follow any event, and the log is written after the journal.
 */
class RaftActorJournalTest {
    private static final ActorTestKit KIT = ActorTestKit.create("journals", RaftFixtures.CONFIG);

    private final MemberId id = new TestMemberId(1, SELF.value());
    private final String journalId = "raft|" + id.entityId();
    private final TestProbe<RaftEvent> parent = KIT.createTestProbe();
    private final TestProbe<Message> peer = KIT.createTestProbe();

    /** The durable state after a step. The journal may already contain events of the next step. */
    private record CrashPoint(int events, Path directory, LogPosition last) {}

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    @Test
    @Tag("slow")
    void recoversFromEveryJournalPrefixWithEveryPossibleLog(@TempDir Path root) throws IOException {
        SwappableDisk disk = new SwappableDisk(Files.createDirectories(root.resolve("life")));
        EventSourcedBehaviorTestKit<RaftCommand, PersistedHardState, PersistedHardState> member = member(disk);
        awaitStart();

        List<PersistedHardState> journal = new ArrayList<>();
        List<CrashPoint> crashPoints = new ArrayList<>(List.of(crashPoint(root, disk, journal, LogPosition.ZERO)));
        for (Message message : scenario()) {
            journal.addAll(member.runCommand(deliver(message)).events());
            nextResponse();
            crashPoints.add(crashPoint(root, disk, journal, status(member).lastPosition()));
        }
        assertThat(journal).as("term and vote changes").hasSize(6);

        for (int step = 0; step < crashPoints.size(); step++) {
            CrashPoint crashPoint = crashPoints.get(step);
            int possible =
                    step + 1 < crashPoints.size() ? crashPoints.get(step + 1).events() : journal.size();
            for (int events = crashPoint.events(); events <= possible; events++) {
                disk.switchTo(copy(crashPoint.directory(), root.resolve("after-" + step + "-with-" + events)));
                // Do not use initialize(), which first starts the member with an empty journal.
                member.persistenceTestKit().clearByPersistenceId(journalId);
                member.persistenceTestKit().persistForRecovery(journalId, List.copyOf(journal.subList(0, events)));
                member.restart();
                awaitStart();
                assertThat(member.getState())
                        .isEqualTo(
                                events == 0
                                        ? PersistedHardState.of(status(member).hardState())
                                        : journal.get(events - 1));
                assertThat(status(member).hardState())
                        .isEqualTo(member.getState().toHardState());
                assertThat(status(member).lastPosition()).isEqualTo(crashPoint.last());
                assertHonorsTermAndVote(member);
            }
        }
    }

    /** Asserts that the member rejects other candidates in the term it voted in, and leaders of earlier terms. */
    private void assertHonorsTermAndVote(
            EventSourcedBehaviorTestKit<RaftCommand, PersistedHardState, PersistedHardState> member) {
        long term = member.getState().term();
        LogPosition ahead = new LogPosition(1_000, Math.max(1, term));
        Optional<NodeId> vote = member.getState().toHardState().vote();
        if (vote.isPresent()) {
            NodeId other = vote.get().equals(SECOND) ? THIRD : SECOND;
            member.runCommand(deliver(new Message.VoteRequest(other, SELF, term, ahead)));
            assertThat(nextResponse()).isEqualTo(new Message.VoteResponse(SELF, other, term, false));
        }
        if (term > 0) {
            member.runCommand(
                    deliver(new Message.AppendRequest(SECOND, SELF, term - 1, LogPosition.ZERO, List.of(), 0)));
            assertThat(nextResponse()).isInstanceOf(Message.AppendRejected.class);
        }
        assertThat(member.runCommand(deliver(new Message.VoteRequest(THIRD, SELF, term + 1, ahead)))
                        .events())
                .hasSize(1);
        assertThat(nextResponse()).isEqualTo(new Message.VoteResponse(SELF, THIRD, term + 1, true));
    }

    /** Returns a scenario with votes, entries from several leaders, a membership change and a truncation. */
    private static List<Message> scenario() {
        LogPosition first = new LogPosition(1, 5);
        LogPosition second = new LogPosition(2, 5);
        return List.of(
                new Message.VoteRequest(SECOND, SELF, 5, LogPosition.ZERO),
                append(SECOND, 5, LogPosition.ZERO, noOp(1, 5), data(2, 5)),
                transferVoteRequest(THIRD, 6, second),
                transferVoteRequest(SECOND, 7, second),
                append(THIRD, 8, first, noOp(2, 8), configuration(3, 8)),
                transferVoteRequest(SECOND, 10, new LogPosition(3, 8)),
                append(SECOND, 11, new LogPosition(3, 8), noOp(4, 11)));
    }

    /** Returns a vote request from a leadership transfer, which is processed even though a leader exists. */
    private static Message transferVoteRequest(NodeId candidate, long term, LogPosition last) {
        return new Message.VoteRequest(candidate, SELF, term, last, true);
    }

    private static Message append(NodeId leader, long term, LogPosition previous, Entry... entries) {
        return new Message.AppendRequest(leader, SELF, term, previous, List.of(entries), 0);
    }

    private static Entry noOp(long index, long term) {
        return new Entry(index, term, EntryType.NOOP, Payload.EMPTY);
    }

    private static Entry data(long index, long term) {
        return new Entry(index, term, EntryType.DATA, Payload.wrap(new byte[] {1, 2, 3}));
    }

    private static Entry configuration(long index, long term) {
        return new Entry(
                index,
                term,
                EntryType.CONFIGURATION,
                MembershipCodec.encode(Membership.ofVoters(new TreeSet<>(Set.of(SELF, SECOND)))));
    }

    private RaftCommand deliver(Message message) {
        return new RaftCommand.Deliver(message);
    }

    /** Returns the next response, which the member sends only once its content is durable. */
    private Message nextResponse() {
        return peer.receiveMessage(RaftFixtures.TIMEOUT);
    }

    private RaftStatus status(EventSourcedBehaviorTestKit<RaftCommand, PersistedHardState, PersistedHardState> member) {
        return member.<RaftStatus>runCommand(RaftCommand.GetStatus::new).reply();
    }

    private void awaitStart() {
        parent.fishForMessage(
                RaftFixtures.TIMEOUT,
                event -> event instanceof RaftEvent.Started
                        ? FishingOutcomes.complete()
                        : FishingOutcomes.continueAndIgnore());
    }

    private CrashPoint crashPoint(Path root, SwappableDisk disk, List<PersistedHardState> journal, LogPosition last)
            throws IOException {
        Path kept = root.resolve("moment-" + journal.size() + "-" + last);
        return new CrashPoint(journal.size(), copy(disk.directory, kept), last);
    }

    private static Path copy(Path from, Path to) throws IOException {
        try (var paths = Files.walk(from)) {
            for (Path path : paths.toList()) {
                Files.copy(path, to.resolve(from.relativize(path).toString()));
            }
        }
        return to;
    }

    private EventSourcedBehaviorTestKit<RaftCommand, PersistedHardState, PersistedHardState> member(Disk disk) {
        return EventSourcedBehaviorTestKit.create(
                KIT.system(),
                RaftActorTest.member(id, disk, new OpenLogs(), parent.getRef(), peer.getRef()),
                EventSourcedBehaviorTestKit.enabledSerializationSettings().withVerifyCommands(false));
    }

    /** A disk whose directory can be swapped between restarts. */
    private static final class SwappableDisk implements Disk {
        private volatile Path directory;

        SwappableDisk(Path directory) {
            this.directory = directory;
        }

        void switchTo(Path other) {
            directory = other;
        }

        private Disk current() {
            return Disk.in(directory, () -> DiskSpace.NORMAL);
        }

        @Override
        public Storage storageOf(MemberId replica) throws IOException {
            return current().storageOf(replica);
        }

        @Override
        public void quarantine(MemberId replica) throws IOException {
            current().quarantine(replica);
        }

        @Override
        public void delete(MemberId replica) throws IOException {
            current().delete(replica);
        }

        @Override
        public DiskSpace space() {
            return DiskSpace.NORMAL;
        }
    }
}
