package io.millrace.raft.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.MembershipChange;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.message.CommandResult;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.Role;
import io.millrace.raft.model.TermHistory;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * A test harness for a single core, which is member 1 of its group. The test plays all other members and advances the
 * clock explicitly. Logs are given as the terms of their entries: {@code 1, 1, 2} means two entries of term 1 followed
 * by one of term 2.
 */
public final class RaftHarness {
    static final NodeId SELF = new NodeId(1);
    static final RaftSettings SETTINGS = RaftSettings.DEFAULT;

    public final RaftCore core;
    private long nowMillis = 10_000;

    private RaftHarness(int voters, RaftSettings settings, HardState hardState, long... terms) {
        this(1, voters, settings, hardState, terms);
    }

    private RaftHarness(int firstVoter, int lastVoter, RaftSettings settings, HardState hardState, long... terms) {
        this(SELF, voters(IntStream.rangeClosed(firstVoter, lastVoter).toArray()), settings, hardState, terms);
    }

    /** Creates any member of a group. The methods that build messages work only if {@code self} is member 1. */
    RaftHarness(NodeId self, Membership bootstrap, RaftSettings settings, HardState hardState, long... terms) {
        Configuration atStart = Configuration.bootstrap(bootstrap);
        core = new RaftCore(self, atStart, settings, hardState, history(terms), new Random(7), nowMillis);
    }

    static RaftHarness follower(int voters, long... terms) {
        return follower(voters, SETTINGS, terms);
    }

    static RaftHarness follower(int voters, RaftSettings settings, long... terms) {
        long term = LongStream.of(terms).max().orElse(0);
        return new RaftHarness(voters, settings, new HardState(term, Optional.empty()), terms);
    }

    /** Returns a harness in which member 1 is not a voter. The voters are 2, 3 and so on. */
    static RaftHarness learner(int voters) {
        return new RaftHarness(2, voters + 1, SETTINGS, HardState.INITIAL);
    }

    /** Returns a leader whose no-op is committed and on all disks. */
    static RaftHarness stableLeader(int voters, long... terms) {
        RaftHarness harness = leader(voters, terms);
        harness.allDurable();
        for (int i = 2; i <= voters; i++) {
            harness.allAccepted(i);
        }
        return harness;
    }

    static RaftHarness restarted(int voters, HardState hardState, long... terms) {
        return new RaftHarness(voters, SETTINGS, hardState, terms);
    }

    /** Returns a new leader in the term after that of its last entry. Its no-op is neither durable nor sent yet. */
    public static RaftHarness leader(int voters, long... terms) {
        return leader(voters, SETTINGS, terms);
    }

    static RaftHarness leader(int voters, RaftSettings settings, long... terms) {
        RaftHarness harness = follower(voters, settings, terms);
        harness.winElection();
        return harness;
    }

    static TermHistory history(long... terms) {
        TermHistory history = TermHistory.empty();
        for (int i = 0; i < terms.length; i++) {
            history.append(entry(i + 1, terms[i]));
        }
        return history;
    }

    static Entry entry(long index, long term) {
        return new Entry(index, term, EntryType.DATA, Payload.wrap(new byte[] {(byte) index, (byte) term}));
    }

    static Entry configuration(long index, long term, Membership membership) {
        return new Entry(index, term, EntryType.CONFIGURATION, MembershipCodec.encode(membership));
    }

    public static Membership voters(int... ids) {
        TreeSet<NodeId> voters = new TreeSet<>();
        IntStream.of(ids).forEach(id -> voters.add(node(id)));
        return Membership.ofVoters(voters);
    }

    static Payload payload(int sizeBytes) {
        return Payload.wrap(new byte[sizeBytes]);
    }

    static NodeId node(int id) {
        return new NodeId(id);
    }

    static LogPosition at(long index, long term) {
        return new LogPosition(index, term);
    }

    // Time

    /** Returns this leader's view of a peer. */
    RaftStatus.Peer statusOf(int peer) {
        return Objects.requireNonNull(core.status().peers().get(node(peer)));
    }

    public Output elapse(long millis) {
        nowMillis += millis;
        return core.step(nowMillis, new Input.TimePassed());
    }

    Output timeOut() {
        return elapse(Math.max(0, core.deadlineMillis() - nowMillis));
    }

    /** Advances the clock without stepping the core. */
    void advanceClock(long millis) {
        nowMillis += millis;
    }

    public long nowMillis() {
        return nowMillis;
    }

    // Inputs

    public Output step(Input input) {
        return core.step(nowMillis, input);
    }

    Output receive(Message message) {
        return step(new Input.Received(message));
    }

    Output receiveAppend(int from, long term, LogPosition previous, long commitIndex, long... terms) {
        List<Entry> entries = new ArrayList<>();
        for (int i = 0; i < terms.length; i++) {
            entries.add(entry(previous.index() + 1 + i, terms[i]));
        }
        return receive(new Message.AppendRequest(node(from), SELF, term, previous, entries, commitIndex));
    }

    Output receiveVoteRequest(int from, long term, LogPosition last) {
        return receive(new Message.VoteRequest(node(from), SELF, term, last));
    }

    Output receivePreVoteRequest(int from, long term, LogPosition last) {
        return receive(new Message.PreVoteRequest(node(from), SELF, term, last));
    }

    Output receiveVote(int from) {
        return receive(new Message.VoteResponse(node(from), SELF, core.term(), true));
    }

    Output receivePreVote(int from) {
        return receive(new Message.PreVoteResponse(node(from), SELF, core.term() + 1, true));
    }

    public Output receiveAccepted(int from, long matchIndex) {
        return receive(new Message.AppendAccepted(node(from), SELF, core.term(), matchIndex));
    }

    Output receiveAccepted(int from, long matchIndex, long incarnation) {
        return receive(new Message.AppendAccepted(node(from), SELF, core.term(), matchIndex, incarnation));
    }

    Output receiveRejected(int from, long previousIndex, LogPosition hint, long incarnation) {
        return receive(new Message.AppendRejected(node(from), SELF, core.term(), previousIndex, hint, incarnation));
    }

    Output receiveRejected(int from, long previousIndex, LogPosition hint) {
        return receive(new Message.AppendRejected(node(from), SELF, core.term(), previousIndex, hint));
    }

    Output receiveConfiguration(int from, long term, LogPosition previous, long commitIndex, Membership membership) {
        Entry entry = configuration(previous.index() + 1, term, membership);
        return receive(new Message.AppendRequest(node(from), SELF, term, previous, List.of(entry), commitIndex));
    }

    /** Requests a membership change and returns the result. */
    CommandResult change(MembershipChange change) {
        return step(new Input.ChangeMembership(change)).result().orElseThrow();
    }

    /** Delivers acknowledgments of the whole log from these members. */
    public Output allAccepted(int... from) {
        Output last = null;
        for (int member : from) {
            last = receiveAccepted(member, core.status().lastPosition().index());
        }
        return Objects.requireNonNull(last);
    }

    Membership membership() {
        return core.membership();
    }

    public Output propose(int... payloadSizesBytes) {
        return step(new Input.Propose(
                core.term(),
                IntStream.of(payloadSizesBytes).mapToObj(RaftHarness::payload).toList()));
    }

    /** Reports the whole log as durable. */
    public Output allDurable() {
        return step(new Input.Durable(core.logEpoch(), core.status().lastPosition()));
    }

    Output durable(long epoch, LogPosition position) {
        return step(new Input.Durable(epoch, position));
    }

    /** Reports that the requested entries were sent up to {@code lastIndex}. */
    Output sent(Output.Replicate request, long lastIndex, int sizeBytes) {
        return step(new Input.Sent(request.to(), request.term(), request.firstIndex(), lastIndex, sizeBytes));
    }

    void winElection() {
        step(new Input.Campaign());
        int voters = core.status().membership().voters().size();
        for (int i = 2; i <= voters && core.status().role() == Role.PRE_CANDIDATE; i++) {
            receivePreVote(i);
        }
        for (int i = 2; i <= voters && core.status().role() == Role.CANDIDATE; i++) {
            receiveVote(i);
        }
        assertThat(core.status().role()).isEqualTo(Role.LEADER);
    }

    Role role() {
        return core.status().role();
    }

    /** Returns this leader's view of a peer. */
    RaftStatus.Peer peer(int id) {
        return Objects.requireNonNull(core.status().peers().get(node(id)));
    }

    static <M extends Message> List<M> messages(Output output, Class<M> type) {
        return output.messages().stream()
                .filter(type::isInstance)
                .map(type::cast)
                .toList();
    }

    /** Returns the only message in the output. */
    static Message reply(Output output) {
        assertThat(output.messages()).hasSize(1);
        return output.messages().get(0);
    }

    /** Returns the replication request for the given member. */
    static Output.Replicate replicateRequest(Output output, int to) {
        return output.replicate().stream()
                .filter(request -> request.to().equals(node(to)))
                .findFirst()
                .orElseThrow(() -> new AssertionError("no replication request for " + to + " in " + output));
    }

    static Optional<Output.Replicate> findReplicateRequest(Output output, int to) {
        return output.replicate().stream()
                .filter(request -> request.to().equals(node(to)))
                .findFirst();
    }
}
