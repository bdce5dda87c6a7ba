package io.millrace.raft.core;

import static io.millrace.raft.core.RaftHarness.SELF;
import static io.millrace.raft.core.RaftHarness.SETTINGS;
import static io.millrace.raft.core.RaftHarness.at;
import static io.millrace.raft.core.RaftHarness.follower;
import static io.millrace.raft.core.RaftHarness.messages;
import static io.millrace.raft.core.RaftHarness.node;
import static io.millrace.raft.core.RaftHarness.reply;
import static io.millrace.raft.core.RaftHarness.stableLeader;
import static io.millrace.raft.core.RaftHarness.voters;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.CompactedLogId;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotChunk;
import io.millrace.raft.snapshot.SnapshotCodec;
import io.millrace.raft.snapshot.SnapshotId;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests of log prefix truncation and snapshot transfer (§5). */
class RaftSnapshotTest {
    private static final Payload SNAPSHOT = snapshotAt(at(4, 1), 100);
    private static final SnapshotId ID = SnapshotCodec.idOf(SNAPSHOT);
    private static final int SIZE = SNAPSHOT.sizeBytes();

    private static Payload snapshotAt(LogPosition position, int stateBytes) {
        return SnapshotCodec.encode(new Snapshot(
                position, 17, new Configuration(at(2, 1), voters(1, 2, 3)), RaftHarness.payload(stateBytes)));
    }

    @Nested
    @DisplayName("prefix truncation")
    class PrefixTruncation {
        @Test
        void isLimitedToCommittedAndDurableEntries() {
            RaftHarness harness = follower(3, 1, 1, 1);
            harness.receiveAppend(2, 1, at(3, 1), 2, 1);
            assertThat(harness.step(new Input.TruncatePrefix(4)).truncatePrefixTo())
                    .as("committed")
                    .hasValue(2);
            harness.receiveAppend(2, 1, at(4, 1), 4);
            assertThat(harness.step(new Input.TruncatePrefix(9)).truncatePrefixTo())
                    .as("on disk")
                    .hasValue(3);
            harness.allDurable();
            assertThat(harness.step(new Input.TruncatePrefix(9)).truncatePrefixTo())
                    .hasValue(4);
            assertThat(harness.step(new Input.TruncatePrefix(1)).truncatePrefixTo())
                    .hasValue(1);
        }

        @Test
        void movesLogStart() {
            RaftHarness harness = stableLeader(3, 1, 1, 1);
            harness.step(new Input.PrefixTruncated(at(2, 1)));
            assertThat(harness.core.status().logStart()).isEqualTo(at(2, 1));
            assertThat(harness.step(new Input.TruncatePrefix(2)).truncatePrefixTo())
                    .as("already truncated")
                    .isEmpty();
        }

        @Test
        void mayOvertakeReportThatItsEntriesAreDurable() {
            RaftHarness harness = stableLeader(3, 1, 1, 1);
            harness.step(new Input.PrefixTruncated(at(2, 1)));
            var before = harness.core.status();
            harness.step(new Input.Durable(harness.core.logEpoch(), at(1, 1)));
            assertThat(harness.core.status()).isEqualTo(before);
        }

        @Test
        void ofUncommittedEntriesStopsMember() {
            RaftHarness harness = follower(3, 1, 1, 1);
            assertThatThrownBy(() -> harness.step(new Input.PrefixTruncated(at(2, 1))))
                    .isInstanceOf(IllegalStateException.class);
        }

        @Test
        void mayRaceWithReplicationRead() {
            RaftHarness harness = stableLeader(3, 1, 1, 1);
            Output.Replicate request = new Output.Replicate(node(2), 2, at(0, 0), 1, 4, 1_000);
            harness.step(new Input.PrefixTruncated(at(2, 1)));
            assertThat(harness.core.appendRequest(request, List.of(RaftHarness.entry(1, 1), RaftHarness.entry(2, 1))))
                    .isNotNull();
        }
    }

    @Nested
    @DisplayName("a leader")
    class Leader {
        private final RaftHarness harness = leaderWithTruncatedPrefix();

        /** Returns a leader of term 2 whose log starts after index 4 and ends with its no-op at index 7. */
        private static RaftHarness leaderWithTruncatedPrefix() {
            RaftHarness harness = leaderWithNothingToSend();
            harness.step(new Input.PrefixTruncated(at(4, 1)));
            return harness;
        }

        private static RaftHarness leaderWithNothingToSend() {
            RaftHarness harness = stableLeader(3, 1, 1, 1, 1, 1, 1);
            harness.step(new Input.Sent(node(2), 2, 7, 7, 0));
            harness.step(new Input.Sent(node(3), 2, 7, 7, 0));
            return harness;
        }

        private Output restartedEmpty(int member) {
            return harness.receiveRejected(member, 7, LogPosition.ZERO, 99);
        }

        private SnapshotChunk chunkFor(Output.SendSnapshot request) {
            return SnapshotChunk.ofSnapshot(SNAPSHOT, CompactedLogId.NONE, request.offset(), SETTINGS.appendBytesMax());
        }

        @Test
        void sendsSnapshotToFollowerWithEmptyLog() {
            Output output = restartedEmpty(3);
            assertThat(output.sendSnapshot()).containsExactly(new Output.SendSnapshot(node(3), 2, at(4, 1), 0));
            assertThat(RaftHarness.findReplicateRequest(output, 3)).isEmpty();
            assertThat(harness.core.installSnapshot(
                            output.sendSnapshot().get(0),
                            chunkFor(output.sendSnapshot().get(0))))
                    .isEqualTo(new Message.InstallSnapshot(SELF, node(3), 2, ID, 0, SNAPSHOT));
        }

        @Test
        void sendsSnapshotIfLastPossibleMatchIsBeforeLogStart() {
            RaftHarness other = leaderWithNothingToSend();
            Output.Replicate request = RaftHarness.replicateRequest(other.receiveRejected(3, 7, at(6, 1), 99), 3);
            other.sent(request, 7, 0);
            other.step(new Input.PrefixTruncated(at(4, 1)));
            assertThat(other.receiveRejected(3, 6, at(3, 1), 99).sendSnapshot()).hasSize(1);
        }

        @Test
        void sendsOneChunkAtATime() {
            Output request = restartedEmpty(3);
            harness.step(new Input.SnapshotSent(node(3), 2, true));
            assertThat(harness.propose(10).sendSnapshot()).isEmpty();
            Output next = received(40);
            assertThat(next.sendSnapshot()).containsExactly(new Output.SendSnapshot(node(3), 2, at(4, 1), 40));
            assertThat(request.sendSnapshot()).hasSize(1);
        }

        private Output received(int bytes) {
            return harness.receive(new Message.SnapshotReceived(node(3), SELF, 2, ID, bytes, 99));
        }

        @Test
        void resendsUnacknowledgedChunkAfterHeartbeat() {
            restartedEmpty(3);
            harness.step(new Input.SnapshotSent(node(3), 2, true));
            Output later = harness.elapse(SETTINGS.heartbeatMillis());
            assertThat(messages(later, Message.AppendRequest.class)).isNotEmpty();
            assertThat(later.sendSnapshot()).containsExactly(new Output.SendSnapshot(node(3), 2, at(4, 1), 0));
        }

        @Test
        void sendsNoChunksToSilentFollower() {
            restartedEmpty(3);
            harness.step(new Input.SnapshotSent(node(3), 2, true));
            harness.receiveAccepted(2, 7);
            harness.elapse(SETTINGS.electionTimeoutMillisMin() + SETTINGS.heartbeatMillis());
            harness.receiveAccepted(2, 7);
            assertThat(harness.elapse(SETTINGS.heartbeatMillis()).sendSnapshot())
                    .isEmpty();
            harness.receiveRejected(3, 4, LogPosition.ZERO, 99);
            assertThat(harness.elapse(SETTINGS.heartbeatMillis()).sendSnapshot())
                    .hasSize(1);
        }

        @Test
        void resumesTransferStartedByEarlierLeader() {
            restartedEmpty(3);
            harness.step(new Input.SnapshotSent(node(3), 2, true));
            assertThat(received(SIZE - 1).sendSnapshot())
                    .containsExactly(new Output.SendSnapshot(node(3), 2, at(4, 1), SIZE - 1));
        }

        @Test
        void probesWithEmptyChunkAfterCompleteTransfer() {
            restartedEmpty(3);
            harness.step(new Input.SnapshotSent(node(3), 2, true));
            assertThat(received(SIZE).sendSnapshot()).isEmpty();
            Output.SendSnapshot request =
                    harness.elapse(SETTINGS.heartbeatMillis()).sendSnapshot().get(0);
            assertThat(harness.core
                            .installSnapshot(request, chunkFor(request))
                            .chunk()
                            .sizeBytes())
                    .isZero();
        }

        @Test
        void restartsTransferAfterAnotherPrefixTruncation() {
            restartedEmpty(3);
            harness.step(new Input.SnapshotSent(node(3), 2, true));
            received(40);
            harness.step(new Input.SnapshotSent(node(3), 2, true));
            assertThat(harness.step(new Input.PrefixTruncated(at(6, 1))).sendSnapshot())
                    .containsExactly(new Output.SendSnapshot(node(3), 2, at(6, 1), 0));
            harness.step(new Input.SnapshotSent(node(3), 2, true));
            assertThat(received(60).sendSnapshot())
                    .as("progress on the old snapshot is ignored")
                    .isEmpty();
        }

        @Test
        void resumesReplicationOnceSnapshotIsDurable() {
            restartedEmpty(3);
            harness.step(new Input.SnapshotSent(node(3), 2, true));
            received(SIZE);
            Output output = harness.receiveAccepted(3, 4, 99);
            assertThat(RaftHarness.replicateRequest(output, 3).previous()).isEqualTo(at(4, 1));
            assertThat(output.sendSnapshot()).isEmpty();
        }

        @Test
        void keepsEntriesOnlyForResponsiveFollowers() {
            restartedEmpty(3);
            assertThat(harness.core.replicatedIndex(harness.nowMillis())).isZero();
            assertThat(harness.core.replicatedIndex(harness.nowMillis() + 11 * SETTINGS.electionTimeoutMillisMin()))
                    .isEqualTo(Long.MAX_VALUE);
        }

        @Test
        void doesNotResendWhileFollowerInstallsSnapshot() {
            restartedEmpty(3);
            harness.step(new Input.SnapshotSent(node(3), 2, true));
            received(SIZE);
            assertThat(harness.receiveAccepted(3, 0, 99).sendSnapshot())
                    .as("the follower is still writing the snapshot")
                    .isEmpty();
        }
    }

    @Nested
    @DisplayName("a follower that is sent a compacted log")
    class FollowerWithCompactedLog {
        private static final long FILE_BYTES = 5L << 32;

        private final RaftHarness harness = follower(3, 1);

        private Output receive(long tag, long offset) {
            SnapshotId id = ID.withCompactedLog(new CompactedLogId(tag, FILE_BYTES));
            return harness.receive(new Message.InstallSnapshot(node(2), SELF, 3, id, offset, SNAPSHOT));
        }

        @Test
        void installsTheSnapshotOnlyAfterTheFile() {
            assertThat(receive(1, FILE_BYTES).install()).isEmpty();
            assertThat(receive(1, FILE_BYTES).storeChunk())
                    .as("one chunk at a time")
                    .isEmpty();
            harness.step(new Input.ChunkStored(FILE_BYTES, OptionalLong.of(17)));
            assertThat(receive(1, FILE_BYTES).install()).isPresent();
        }

        @Test
        void ignoresASnapshotWhoseFileLeavesAHole() {
            receive(1, 0);
            harness.step(new Input.ChunkStored(FILE_BYTES, OptionalLong.of(16)));
            assertThat(receive(1, FILE_BYTES).install()).isEmpty();
        }

        @Test
        void doesNotCountTheFileOfAnotherTransfer() {
            receive(1, 0);
            harness.step(new Input.ChunkStored(FILE_BYTES, OptionalLong.of(17)));
            assertThat(receive(2, FILE_BYTES).install()).isEmpty();
        }

        @Test
        void keepsALogThatContainsTheSnapshotPosition() {
            harness.receiveAppend(2, 3, at(1, 1), 0, 1, 1, 1);
            Output output = receive(1, 0);
            assertThat(output.storeChunk()).isEmpty();
            assertThat(output.committed()).hasValue(4);
        }
    }

    @Nested
    @DisplayName("a follower")
    class Follower {
        private Output receive(RaftHarness harness, int offset, int bytes) {
            return harness.receive(
                    new Message.InstallSnapshot(node(2), SELF, 3, ID, offset, SNAPSHOT.slice(offset, bytes)));
        }

        private Message.SnapshotReceived receivedBytes(int bytes) {
            return new Message.SnapshotReceived(SELF, node(2), 3, ID, bytes, 0);
        }

        @Test
        void reportsReceivedBytes() {
            RaftHarness harness = follower(3);
            assertThat(reply(receive(harness, 0, 40))).isEqualTo(receivedBytes(40));
            assertThat(reply(receive(harness, 60, 10))).as("a gap").isEqualTo(receivedBytes(40));
            assertThat(reply(receive(harness, 0, 40))).as("again").isEqualTo(receivedBytes(40));
            assertThat(receive(harness, 40, 10).install()).isEmpty();
        }

        @Test
        void discardsPartialSnapshotWhenAnotherArrives() {
            RaftHarness harness = follower(3);
            receive(harness, 0, 40);
            SnapshotId other = SnapshotCodec.idOf(snapshotAt(at(6, 2), 9));
            assertThat(reply(harness.receive(
                            new Message.InstallSnapshot(node(2), SELF, 3, other, 50, RaftHarness.payload(5)))))
                    .isEqualTo(new Message.SnapshotReceived(SELF, node(2), 3, other, 0, 0));
            assertThat(reply(receive(harness, 40, 10))).isEqualTo(receivedBytes(0));
        }

        @Test
        void installsCompleteSnapshot() {
            RaftHarness harness = follower(3, 1, 1);
            receive(harness, 0, SIZE - 1);
            Output output = receive(harness, SIZE - 1, 1);
            assertThat(output.install()).contains(SnapshotCodec.decode(SNAPSHOT));
            assertThat(reply(output)).isEqualTo(receivedBytes(SIZE));
            assertThat(harness.core.status().logStart()).isEqualTo(at(4, 1));
            assertThat(harness.core.commitIndex()).isEqualTo(4);
        }

        @Test
        void acknowledgesSnapshotOnlyWhenDurable() {
            RaftHarness harness = follower(3, 1, 1);
            long before = harness.core.logEpoch();
            receive(harness, 0, SIZE);
            assertThat(reply(harness.receiveAppend(2, 3, at(4, 1), 4))).isEqualTo(accepted(0));
            assertThat(harness.durable(before, at(2, 1)).messages())
                    .as("a report about the old log is ignored")
                    .isEmpty();
            assertThat(harness.receiveAppend(2, 3, at(4, 1), 4, 3).messages()).isEmpty();
            assertThat(reply(harness.durable(harness.core.logEpoch(), at(4, 1))))
                    .isEqualTo(accepted(4));
            assertThat(reply(harness.allDurable())).isEqualTo(accepted(5));
        }

        private Message.AppendAccepted accepted(long matchIndex) {
            return new Message.AppendAccepted(SELF, node(2), 3, matchIndex);
        }

        @Test
        void keepsLogThatContainsSnapshotPosition() {
            RaftHarness harness = follower(3, 1, 1, 1, 1, 1);
            Output output = receive(harness, 0, SIZE);
            assertThat(output.install()).isEmpty();
            assertThat(reply(output)).isEqualTo(accepted(4));
            assertThat(harness.core.commitIndex())
                    .as("a snapshot covers only committed entries")
                    .isEqualTo(4);
            assertThat(harness.core.status().lastPosition()).isEqualTo(at(5, 1));
        }

        @Test
        void discardsLongerLogThatConflictsAtSnapshotPosition() {
            RaftHarness harness = follower(3, 1, 1, 1, 2, 2, 2);
            assertThat(receive(harness, 0, SIZE).install()).isPresent();
            assertThat(harness.core.status().lastPosition()).isEqualTo(at(4, 1));
        }

        @Test
        void adoptsConfigurationOfSnapshot() {
            RaftHarness harness = follower(3);
            Snapshot snapshot = new Snapshot(at(4, 1), 0, new Configuration(at(3, 1), voters(1, 2)), Payload.EMPTY);
            Payload bytes = SnapshotCodec.encode(snapshot);
            harness.receive(new Message.InstallSnapshot(node(2), SELF, 3, SnapshotCodec.idOf(bytes), 0, bytes));
            assertThat(harness.membership()).isEqualTo(voters(1, 2));
        }

        @Test
        void keepsOldConfigurationsUntilInstallIsDurable() {
            RaftHarness harness = follower(3);
            harness.receiveConfiguration(2, 3, LogPosition.ZERO, 0, voters(1, 2, 3, 4));
            receive(harness, 0, SIZE);
            HardState persisted = harness.receiveConfiguration(2, 3, at(4, 1), 4, voters(1, 2, 3, 5))
                    .hardState()
                    .orElseThrow();
            assertThat(RaftHarness.restarted(3, persisted, 3).membership())
                    .as("a crash restored the old log")
                    .isEqualTo(voters(1, 2, 3, 4));
        }

        @Test
        void respondsToStaleLeaderWithLaterTerm() {
            RaftHarness harness = follower(3, 5);
            Output output = receive(harness, 0, SIZE);
            assertThat(output.install()).isEmpty();
            assertThat(reply(output).term()).isEqualTo(5);
        }

        @Test
        void ignoresOversizedSnapshot() {
            RaftHarness harness = follower(3);
            SnapshotId huge = new SnapshotId(at(4, 1), Integer.MAX_VALUE, 1);
            assertThat(reply(harness.receive(
                            new Message.InstallSnapshot(node(2), SELF, 3, huge, 0, RaftHarness.payload(10)))))
                    .isEqualTo(new Message.SnapshotReceived(SELF, node(2), 3, huge, 0, 0));
        }

        @Test
        void restartsTransferOfCorruptSnapshot() {
            RaftHarness harness = follower(3);
            byte[] bytes = SNAPSHOT.toByteArray();
            bytes[SIZE / 2] ^= 1;
            Output output = harness.receive(new Message.InstallSnapshot(node(2), SELF, 3, ID, 0, Payload.wrap(bytes)));
            assertThat(output.install()).isEmpty();
            assertThat(reply(output)).isEqualTo(receivedBytes(0));
            assertThat(receive(harness, 0, SIZE).install()).isPresent();
        }
    }

    @Test
    void codecRoundTripsAndRejectsCorruptOrTruncatedBytes() {
        Snapshot snapshot = SnapshotCodec.decode(SNAPSHOT);
        assertThat(SnapshotCodec.encode(snapshot)).isEqualTo(SNAPSHOT);
        assertThat(snapshot.nextOffset()).isEqualTo(17);
        for (int i = 0; i < SIZE; i++) {
            byte[] changed = SNAPSHOT.toByteArray();
            changed[i] ^= 4;
            assertThatThrownBy(() -> SnapshotCodec.decode(Payload.wrap(changed)))
                    .isInstanceOf(IllegalArgumentException.class);
            Payload truncated = SNAPSHOT.slice(0, i);
            assertThatThrownBy(() -> SnapshotCodec.decode(truncated)).isInstanceOf(IllegalArgumentException.class);
        }
    }

    @Test
    void recoveringMemberVotesOnceSnapshotWithItsIncarnationIsDurable() {
        RaftHarness harness = RaftHarness.restarted(3, HardState.recovering(0, Optional.empty(), 77));
        Membership readmitted = voters(1, 2, 3).with(SELF, Membership.MemberType.REJOINING, 77);
        Payload bytes =
                SnapshotCodec.encode(new Snapshot(at(4, 1), 0, new Configuration(at(3, 1), readmitted), Payload.EMPTY));
        harness.receive(new Message.InstallSnapshot(node(2), SELF, 3, SnapshotCodec.idOf(bytes), 0, bytes));
        assertThat(harness.core.isRecovered())
                .as("the snapshot is not durable yet")
                .isFalse();
        harness.allDurable();
        assertThat(harness.core.isRecovered()).isTrue();
    }
}
