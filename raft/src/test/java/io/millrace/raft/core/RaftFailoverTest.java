package io.millrace.raft.core;

import static io.millrace.raft.core.RaftHarness.at;
import static io.millrace.raft.core.RaftHarness.follower;
import static io.millrace.raft.core.RaftHarness.history;
import static io.millrace.raft.core.RaftHarness.leader;
import static io.millrace.raft.core.RaftHarness.messages;
import static io.millrace.raft.core.RaftHarness.node;
import static io.millrace.raft.core.RaftHarness.voters;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.Role;
import io.millrace.raft.model.TermHistory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how the reports of the failure detector shorten a failover. */
class RaftFailoverTest {
    private static final RaftSettings SETTINGS = RaftSettings.DEFAULT.withLeaderSilenceTimeoutMillis(10_000);

    /** All followers send their pre-vote requests at the same moment. Each connection keeps its messages in order. */
    @ParameterizedTest
    @ValueSource(ints = {3, 5})
    void simultaneousCampaignsAfterACrashDoNotSplitTheVote(int size) {
        for (int seed = 0; seed < 200; seed++) {
            Random random = new Random(seed);
            Configuration configuration = Configuration.bootstrap(
                    voters(IntStream.rangeClosed(1, size).toArray()));
            List<RaftCore> followers = new ArrayList<>();
            List<Message> inFlight = new ArrayList<>();
            for (int id = 1; id < size; id++) {
                TermHistory log = random.nextInt(4) == 0 ? history(1, 1) : history(1);
                RaftCore core = new RaftCore(
                        node(id), configuration, SETTINGS, new HardState(1, Optional.empty()), log, random, 0);
                core.step(
                        0,
                        new Input.Received(new Message.AppendRequest(node(size), node(id), 1, at(1, 1), List.of(), 0)));
                core.step(0, new Input.PeerUnreachable(node(size)));
                inFlight.addAll(core.step(SETTINGS.heartbeatMillis(), new Input.TimePassed())
                        .messages());
                followers.add(core);
            }
            Collections.shuffle(inFlight, random);
            while (!inFlight.isEmpty()) {
                Message message = inFlight.remove(0);
                if (message.to().value() < size) {
                    inFlight.addAll(followers
                            .get(message.to().value() - 1)
                            .step(SETTINGS.heartbeatMillis(), new Input.Received(message))
                            .messages());
                }
            }
            assertThat(followers)
                    .as("seed %s", seed)
                    .filteredOn(core -> core.isLeaderIn(2))
                    .hasSize(1);
        }
    }

    @Test
    void leaderSkipsTheSilenceTimeoutOnlyIfAMajorityIsUnreachable() {
        RaftHarness harness = leader(3, SETTINGS, 1);
        harness.step(new Input.PeerUnreachable(node(2)));
        harness.elapse(3_000);
        assertThat(harness.role()).isEqualTo(Role.LEADER);
        harness.step(new Input.PeerUnreachable(node(3)));
        harness.elapse(SETTINGS.electionTimeoutMillisMin());
        assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
    }

    @Test
    void backoffEndsWhenAVoterReturns() {
        RaftHarness harness = backedOff();
        harness.step(new Input.PeerReachable(node(9)));
        assertThat(preVotesAfterOneHeartbeat(harness)).isEmpty();
        harness.step(new Input.PeerReachable(node(2)));
        assertThat(preVotesAfterOneHeartbeat(harness)).hasSize(2);
        assertThat(preVotesAfterOneHeartbeat(harness))
                .as("a retry, because the voter may still be starting")
                .hasSize(2);
    }

    @Test
    void backoffEndsWhenAVoterWithAShorterLogCampaigns() {
        RaftHarness harness = backedOff();
        harness.receivePreVoteRequest(2, 2, LogPosition.ZERO);
        assertThat(preVotesAfterOneHeartbeat(harness)).hasSize(2);
    }

    private static RaftHarness backedOff() {
        RaftHarness harness = follower(3, SETTINGS, 1);
        for (int i = 0; i < 5; i++) {
            harness.timeOut();
        }
        return harness;
    }

    private static List<Message.PreVoteRequest> preVotesAfterOneHeartbeat(RaftHarness harness) {
        return messages(harness.elapse(SETTINGS.heartbeatMillis()), Message.PreVoteRequest.class);
    }
}
