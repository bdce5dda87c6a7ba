package io.millrace.raft.runtime;

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * What a member knows about the latest recovery of its group from a lost majority
 * (docs/dev/recovery.md#recovering-a-partition). A recovery starts a new generation of the group from the log of one
 * member. That member is the <i>source</i>. The others keep their logs only if these are a prefix of its log.
 *
 * @param generation the number of recoveries, which is part of the group's address
 * @param term the first term of this generation. It exceeds all terms of earlier generations.
 * @param sourceEnd the last entry that the source has kept. It is {@link LogPosition#ZERO} if the source has kept none,
 *     or if it is no longer known.
 * @param takeover present on the member that starts as the only voter
 */
public record GroupRecovery(int generation, long term, LogPosition sourceEnd, Optional<Takeover> takeover) {
    public static final GroupRecovery NONE = new GroupRecovery(0, 0, LogPosition.ZERO, Optional.empty());

    /**
     * The change of the surviving log.
     *
     * @param records the payloads of the {@code DATA} entries that follow the new configuration
     */
    public record Takeover(List<Payload> records) {}

    /** Returns whether a log with this last entry is certainly a prefix of the source's log (Raft §5.3). */
    boolean isPrefixOfSource(LogPosition last) {
        return last.index() == 0 || (last.term() == sourceEnd.term() && last.index() <= sourceEnd.index());
    }

    /**
     * Returns the first configuration of this generation. The term serves as the incarnation, because no earlier
     * configuration in the log can have named it.
     */
    Configuration firstConfiguration(NodeId self) {
        return new Configuration(
                new LogPosition(sourceEnd.index() + 1, term),
                Membership.ofVoters(Set.of(self)).with(self, Membership.MemberType.VOTER, term));
    }

    /** Returns the entries that the source appends. */
    List<Entry> firstEntries(NodeId self) {
        Configuration first = firstConfiguration(self);
        List<Entry> entries = new ArrayList<>();
        entries.add(
                new Entry(first.index(), term, EntryType.CONFIGURATION, MembershipCodec.encode(first.membership())));
        for (Payload records : takeover.orElseThrow().records()) {
            entries.add(new Entry(first.index() + entries.size(), term, EntryType.DATA, records));
        }
        return entries;
    }
}
