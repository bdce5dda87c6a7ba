package io.millrace.raft.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.sim.model.Property;
import io.millrace.testing.Scale;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * Checks that the simulator detects bugs planted in the models around a member. All of them have occurred in real
 * systems. Each is searched for twice: with all checks, and with only the user-visible properties, which exercises the
 * checks of last resort.
 */
@Tag("slow")
class PlantedBugsTest {
    private static final int EVENTS = 4_000;
    private static final int SEEDS = Integer.getInteger("sim.bugs.seeds", 3_000);

    /** By default, a search stops at the first seed that detects the bug. */
    private static final boolean ALL_SEEDS = Boolean.getBoolean("sim.bugs.all");

    record PlantedBug(String name, ModelBehavior behavior) {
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

    /** The seeds that last exposed the rarest bugs; see {@link ViolationSearch#seeds}. */
    private static final Map<String, Integer> LIKELY_SEEDS = Map.of(LOST_VOTE, 667);

    static final List<PlantedBug> BUGS = List.of(
            new PlantedBug(LOST_VOTE, new ModelBehavior() {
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
            new PlantedBug("a payload is occasionally corrupted in transit", new ModelBehavior() {
                @Override
                Message incoming(RunningReplica replica, Message message) {
                    return message instanceof Message.AppendRequest append
                                    && append.previous().index() % 50 == 7
                            ? withFirstPayloadChanged(append)
                            : message;
                }
            }),
            new PlantedBug("a state machine applies uncommitted entries", new ModelBehavior() {
                @Override
                long applyUpTo(long commitIndex, long lastIndex) {
                    return lastIndex;
                }
            }),
            new PlantedBug("a client is acknowledged when the leader appends its entry", new ModelBehavior() {
                @Override
                boolean acknowledgesWhenAppended() {
                    return true;
                }
            }),
            new PlantedBug(
                    "a client is acknowledged when its index is committed, even by another leader",
                    new ModelBehavior() {
                        @Override
                        boolean abandonsWhenDeposed() {
                            return false;
                        }
                    }),
            new PlantedBug("a leader serves before its own first entry is committed", new ModelBehavior() {
                @Override
                boolean servesOnlyAfterOwnEntry() {
                    return false;
                }
            }),
            new PlantedBug("offsets continue from the high watermark instead of the log end", new ModelBehavior() {
                @Override
                long firstOffset(long logEndOffset, long highWatermark) {
                    return highWatermark;
                }

                @Override
                boolean servesOnlyAfterOwnEntry() {
                    return false;
                }
            }),
            new PlantedBug("entries are applied out of order", new ModelBehavior() {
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
            new PlantedBug("a vote is granted regardless of the candidate's log", new ModelBehavior() {
                @Override
                Message incoming(RunningReplica replica, Message message) {
                    if (message.term() < 2) {
                        return message; // All logs are still empty.
                    }
                    LogPosition best = new LogPosition(1_000_000, message.term() - 1);
                    if (message instanceof Message.VoteRequest vote) {
                        return new Message.VoteRequest(vote.from(), vote.to(), vote.term(), best);
                    } else if (message instanceof Message.PreVoteRequest vote) {
                        return new Message.PreVoteRequest(vote.from(), vote.to(), vote.term(), best);
                    }
                    return message;
                }
            }),
            new PlantedBug("entries are appended without the log matching check", new ModelBehavior() {
                @Override
                Message incoming(RunningReplica replica, Message message) {
                    return message instanceof Message.AppendRequest append
                                    && append.previous().index() >= 1
                                    && append.previous().index() <= replica.lastIndex()
                            ? withPrevious(
                                    append,
                                    replica.entryAt(append.previous().index()).position())
                            : message;
                }
            }),
            new PlantedBug("a follower acknowledges its whole log instead of the verified part", new ModelBehavior() {
                @Override
                Message outgoing(RunningReplica replica, Message message) {
                    return message instanceof Message.AppendAccepted accepted
                            ? new Message.AppendAccepted(
                                    accepted.from(),
                                    accepted.to(),
                                    accepted.term(),
                                    Math.max(accepted.matchIndex(), replica.member.disk.syncedCount()),
                                    accepted.incarnation())
                            : message;
                }
            }),
            new PlantedBug("learners count for the quorum", new ModelBehavior() {
                @Override
                Message incoming(RunningReplica replica, Message message) {
                    Membership current = replica.core().membership();
                    NodeId someVoter = current.voters().stream()
                            .filter(voter -> !voter.equals(replica.id()))
                            .findFirst()
                            .orElse(replica.id());
                    if (message instanceof Message.AppendAccepted accepted
                            && current.learners().contains(message.from())) {
                        replica.tell(new RaftCommand.Deliver(new Message.AppendAccepted(
                                someVoter,
                                accepted.to(),
                                accepted.term(),
                                accepted.matchIndex(),
                                current.incarnationOf(someVoter))));
                    }
                    return message;
                }
            }),
            new PlantedBug("a member that lost its disk votes immediately", new ModelBehavior() {
                @Override
                HardState rebuilt(HardState recovering) {
                    return new HardState(
                            recovering.term(), recovering.vote(), recovering.incarnation(), false, List.of());
                }
            }),
            new PlantedBug("append rejections are never sent", new ModelBehavior() {
                @Override
                boolean sends(Message message) {
                    return !(message instanceof Message.AppendRejected);
                }
            }),
            new PlantedBug("a quiesced follower is not notified that its leader is gone", new ModelBehavior() {
                @Override
                boolean detectsFailures() {
                    return false;
                }
            }),
            new PlantedBug("pre-vote responses are never sent", new ModelBehavior() {
                @Override
                boolean sends(Message message) {
                    return !(message instanceof Message.PreVoteResponse);
                }
            }));

    static final List<PlantedBug> NOTICEABLE_BUGS =
            BUGS.stream().filter(bug -> !bug.name().equals(LOST_VOTE)).toList();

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

    static final List<PlantedBug> SELECTED_BUGS = Scale.CURRENT.sample(BUGS);

    @ParameterizedTest(name = "{0}")
    @FieldSource("SELECTED_BUGS")
    @Tag("mutants")
    void bugIsDetectedWithAllChecks(PlantedBug bug) {
        assertThat(findViolations(bug, Set.of()))
                .as("the violations found within %s seeds", SEEDS)
                .isNotEmpty();
    }

    static final List<PlantedBug> SELECTED_NOTICEABLE_BUGS = Scale.CURRENT.sample(NOTICEABLE_BUGS);

    @ParameterizedTest(name = "{0}")
    @FieldSource("SELECTED_NOTICEABLE_BUGS")
    @Tag("mutants")
    void bugIsDetectedWithUserVisibleChecksOnly(PlantedBug bug) {
        assertThat(findViolations(bug, ViolationSearch.INTERNAL_PROPERTIES))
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
