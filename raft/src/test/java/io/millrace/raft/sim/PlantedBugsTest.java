package io.millrace.raft.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.core.BrokenRules;
import io.millrace.raft.core.RaftCore;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.TermHistory;
import io.millrace.raft.sim.model.Property;
import io.millrace.testing.Rotation;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * Checks that the simulator detects bugs planted in the code around the core. All of them have occurred in real
 * systems. Each is searched for twice: with all checks, and with only the user-visible properties, which exercises the
 * checks of last resort.
 */
@Tag("slow")
class PlantedBugsTest {
    private static final int EVENTS = 4_000;
    private static final int SEEDS = Integer.getInteger("sim.bugs.seeds", 1_000);

    /** By default, a search stops at the first seed that detects the bug. */
    private static final boolean ALL_SEEDS = Boolean.getBoolean("sim.bugs.all");

    static final Set<Property> INTERNAL_PROPERTIES = EnumSet.of(
            Property.MONOTONIC_TERM,
            Property.ONE_VOTE_PER_TERM,
            Property.MAJORITY_DURABLE,
            Property.COMMITTED_IS_NOT_TRUNCATED,
            Property.ONE_CHANGE_AT_A_TIME,
            Property.CONFIGURATION_MATCHES_LOG,
            Property.MESSAGES_MATCH_DISK,
            Property.ELECTED_BY_MAJORITY,
            Property.COMMITS_BY_OWN_TERM,
            Property.CHECK_QUORUM,
            Property.LOG_DURABILITY);

    record PlantedBug(String name, ShellBehavior behavior) {
        @Override
        public String toString() {
            return name;
        }
    }

    /**
     * Only internal checks detect this bug. Two leaders in one term need three rare events, which happens once in
     * thousands of seeds.
     */
    private static final String LOST_VOTE = "a vote is lost in a crash";

    /** Ongaro's correction of 2015. The bug needs a group of four, three leaders, and two precisely timed changes. */
    private static final String EARLY_MEMBERSHIP_CHANGE =
            "a leader changes the membership before an entry of its term is committed";

    /** The seeds that last exposed the rarest bugs; see {@link ViolationSearch#seeds}. */
    private static final Map<String, Integer> LIKELY_SEEDS =
            Map.of(LOST_VOTE, 102, "a lease is measured with a clock that stops during a pause", 241);

    static final List<PlantedBug> BUGS = List.of(
            new PlantedBug("messages are sent before the hard state is durable", new ShellBehavior() {
                @Override
                boolean waitsForHardState() {
                    return false;
                }
            }),
            new PlantedBug(LOST_VOTE, new ShellBehavior() {
                @Override
                HardState recovered(HardState durable) {
                    return new HardState(
                            durable.term(),
                            Optional.empty(),
                            durable.incarnation(),
                            durable.recovering(),
                            durable.configurations());
                }
            }),
            new PlantedBug("entries are reported durable before they are synced", new ShellBehavior() {
                @Override
                boolean reportsBeforeSync() {
                    return true;
                }
            }),
            new PlantedBug("a sync does nothing", new ShellBehavior() {
                @Override
                boolean syncs() {
                    return false;
                }
            }),
            new PlantedBug("a truncation is not applied to the disk", new ShellBehavior() {
                @Override
                OptionalLong truncation(OptionalLong truncateFrom) {
                    return OptionalLong.empty();
                }
            }),
            new PlantedBug("truncated entries are reported durable", new ShellBehavior() {
                @Override
                Input.Durable reported(Shell shell, Input.Durable durable) {
                    return new Input.Durable(shell.core().logEpoch(), durable.position());
                }
            }),
            new PlantedBug("a payload is occasionally corrupted in transit", new ShellBehavior() {
                @Override
                Message incoming(Shell shell, Message message) {
                    return message instanceof Message.AppendRequest append
                                    && append.previous().index() % 50 == 7
                            ? withFirstPayloadChanged(append)
                            : message;
                }
            }),
            new PlantedBug("a state machine applies uncommitted entries", new ShellBehavior() {
                @Override
                long applyUpTo(long commitIndex, long lastIndex) {
                    return lastIndex;
                }
            }),
            new PlantedBug("a client is acknowledged when the leader appends its entry", new ShellBehavior() {
                @Override
                boolean acknowledgesWhenAppended() {
                    return true;
                }
            }),
            new PlantedBug(
                    "a client is acknowledged when its index is committed, even by another leader",
                    new ShellBehavior() {
                        @Override
                        boolean abandonsWhenDeposed() {
                            return false;
                        }
                    }),
            new PlantedBug("a leader serves before its own first entry is committed", new ShellBehavior() {
                @Override
                boolean servesOnlyAfterOwnEntry() {
                    return false;
                }
            }),
            new PlantedBug("offsets continue from the high watermark instead of the log end", new ShellBehavior() {
                @Override
                long firstOffset(long logEndOffset, long highWatermark) {
                    return highWatermark;
                }

                @Override
                boolean servesOnlyAfterOwnEntry() {
                    return false;
                }
            }),
            new PlantedBug("entries are applied out of order", new ShellBehavior() {
                @Override
                List<Entry> applied(List<Entry> entries) {
                    List<Entry> applied = new ArrayList<>(entries);
                    if (applied.size() > 2) {
                        Entry first = applied.get(0);
                        Entry second = applied.get(1);
                        applied.set(0, new Entry(first.index(), second.term(), second.type(), second.payload()));
                        applied.set(1, new Entry(second.index(), first.term(), first.type(), first.payload()));
                    }
                    return applied;
                }
            }),
            new PlantedBug("a deposed leader sends entries from a delayed read", new ShellBehavior() {
                @Override
                boolean maySend(boolean leadsInTermOfRead) {
                    return true;
                }
            }),
            new PlantedBug("a vote is granted regardless of the candidate's log", new ShellBehavior() {
                @Override
                Message incoming(Shell shell, Message message) {
                    LogPosition best = new LogPosition(Long.MAX_VALUE, Long.MAX_VALUE);
                    if (message instanceof Message.VoteRequest vote) {
                        return new Message.VoteRequest(vote.from(), vote.to(), vote.term(), best);
                    } else if (message instanceof Message.PreVoteRequest vote) {
                        return new Message.PreVoteRequest(vote.from(), vote.to(), vote.term(), best);
                    }
                    return message;
                }
            }),
            new PlantedBug("entries are appended without the log matching check", new ShellBehavior() {
                @Override
                Message incoming(Shell shell, Message message) {
                    return message instanceof Message.AppendRequest append
                                    && append.previous().index() >= 1
                                    && append.previous().index() <= shell.lastIndex()
                            ? withPrevious(
                                    append,
                                    shell.entryAt(append.previous().index()).position())
                            : message;
                }
            }),
            new PlantedBug("a follower acknowledges its whole log instead of the verified part", new ShellBehavior() {
                @Override
                Message outgoing(Shell shell, Message message) {
                    return message instanceof Message.AppendAccepted accepted
                            ? new Message.AppendAccepted(
                                    accepted.from(),
                                    accepted.to(),
                                    accepted.term(),
                                    Math.max(accepted.matchIndex(), shell.member.disk.syncedCount()),
                                    accepted.incarnation())
                            : message;
                }
            }),
            new PlantedBug("learners count for the quorum", new ShellBehavior() {
                @Override
                Message incoming(Shell shell, Message message) {
                    Membership current = shell.core().membership();
                    NodeId someVoter = current.voters().stream()
                            .filter(voter -> !voter.equals(shell.id()))
                            .findFirst()
                            .orElse(shell.id());
                    if (message instanceof Message.AppendAccepted accepted
                            && current.learners().contains(message.from())) {
                        shell.deliver(new Input.Received(new Message.AppendAccepted(
                                someVoter,
                                accepted.to(),
                                accepted.term(),
                                accepted.matchIndex(),
                                current.incarnationOf(someVoter))));
                    }
                    return message;
                }
            }),
            new PlantedBug("a member that lost its disk votes immediately", new ShellBehavior() {
                @Override
                HardState rebuilt(HardState recovering) {
                    return new HardState(
                            recovering.term(), recovering.vote(), recovering.incarnation(), false, List.of());
                }
            }),
            new PlantedBug(EARLY_MEMBERSHIP_CHANGE, new ShellBehavior() {
                @Override
                RaftCore core(
                        NodeId self,
                        Configuration atStart,
                        RaftSettings settings,
                        HardState hardState,
                        TermHistory log,
                        Random random,
                        long nowMillis) {
                    return BrokenRules.changingTooEarly(self, atStart, settings, hardState, log, random, nowMillis);
                }
            }),
            new PlantedBug("append rejections are never sent", new ShellBehavior() {
                @Override
                boolean sends(Message message) {
                    return !(message instanceof Message.AppendRejected);
                }
            }),
            new PlantedBug("a leader serves reads without confirming its leadership", new ShellBehavior() {
                @Override
                boolean confirmsLeadership() {
                    return false;
                }
            }),
            new PlantedBug("a lease is measured with a clock that stops during a pause", new ShellBehavior() {
                @Override
                boolean clockCountsPauses() {
                    return false;
                }
            }),
            new PlantedBug("a quiesced follower is not notified that its leader is gone", new ShellBehavior() {
                @Override
                boolean detectsFailures() {
                    return false;
                }
            }),
            new PlantedBug("pre-vote responses are never sent", new ShellBehavior() {
                @Override
                boolean sends(Message message) {
                    return !(message instanceof Message.PreVoteResponse);
                }
            }));

    static final List<PlantedBug> NOTICEABLE_BUGS = BUGS.stream()
            .filter(bug -> !bug.name().equals(LOST_VOTE) && !bug.name().equals(EARLY_MEMBERSHIP_CHANGE))
            .toList();

    private static Message withFirstPayloadChanged(Message.AppendRequest append) {
        List<Entry> entries = new ArrayList<>(append.entries());
        if (!entries.isEmpty()) {
            Entry first = entries.get(0);
            byte[] bytes = first.payload().toByteArray();
            if (bytes.length > 0) {
                bytes[bytes.length - 1] ^= 1;
            }
            entries.set(0, new Entry(first.index(), first.term(), first.type(), Payload.wrap(bytes)));
        }
        return new Message.AppendRequest(
                append.from(), append.to(), append.term(), append.previous(), entries, append.commitIndex());
    }

    private static Message withPrevious(Message.AppendRequest append, LogPosition previous) {
        return new Message.AppendRequest(
                append.from(), append.to(), append.term(), previous, append.entries(), append.commitIndex());
    }

    static final List<PlantedBug> SELECTED_BUGS = Rotation.CURRENT.select(BUGS);

    @ParameterizedTest(name = "{0}")
    @FieldSource("SELECTED_BUGS")
    @Tag("rotated")
    void bugIsDetectedWithAllChecks(PlantedBug bug) {
        assertThat(findViolations(bug, Set.of()))
                .as("the violations found within %s seeds", SEEDS)
                .isNotEmpty();
    }

    static final List<PlantedBug> SELECTED_NOTICEABLE_BUGS = Rotation.CURRENT.select(NOTICEABLE_BUGS);

    @ParameterizedTest(name = "{0}")
    @FieldSource("SELECTED_NOTICEABLE_BUGS")
    @Tag("rotated")
    @Tag("soak")
    void bugIsDetectedWithUserVisibleChecksOnly(PlantedBug bug) {
        assertThat(findViolations(bug, INTERNAL_PROPERTIES))
                .as("the violations found within %s seeds", SEEDS)
                .isNotEmpty();
    }

    private static Map<Property, Integer> findViolations(PlantedBug bug, Set<Property> unchecked) {
        Map<Property, Integer> found = new EnumMap<>(Property.class);
        long last = 0;
        for (long seed : ViolationSearch.seeds(LIKELY_SEEDS.getOrDefault(bug.name(), 1), SEEDS)) {
            last = seed;
            Property violated = ViolationSearch.violatedProperty(bug.behavior(), unchecked, seed, EVENTS);
            if (violated != null) {
                found.merge(violated, 1, Integer::sum);
                if (!ALL_SEEDS) {
                    break;
                }
            }
        }
        String by = unchecked.isEmpty() ? "" : ", with user-visible checks only";
        System.out.printf("%s%s: %s, last in seed %d%n", bug, by, found, last);
        return found;
    }
}
