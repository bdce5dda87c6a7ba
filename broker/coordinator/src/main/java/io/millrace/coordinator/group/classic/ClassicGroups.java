package io.millrace.coordinator.group.classic;

import static io.millrace.coordinator.classic.ClassicMessages.identity;
import static io.millrace.coordinator.classic.ClassicMessages.isStatic;
import static io.millrace.coordinator.classic.ClassicMessages.sizeBytes;
import static io.millrace.coordinator.classic.ClassicMessages.status;

import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicCommand.IdSource;
import io.millrace.coordinator.classic.ClassicCommand.Identity;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.errors.ApiError;
import io.millrace.errors.RecordError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The classic groups of one coordinator that have members. This class admits members within the limits, and schedules
 * the groups' timeouts. All times are milliseconds on the coordinator's monotonic clock. Not thread-safe.
 */
public final class ClassicGroups {
    /**
     * The limit on the members' metadata in one group, for all of their protocols. The leader's JoinGroup response must
     * fit into a message between brokers. Kafka has 1 MiB for the selected protocol and the assignments together.
     */
    public static final int GROUP_METADATA_BYTES_MAX = 3 << 20;
    /** The limit on the assignments of one group. */
    public static final int GROUP_ASSIGNMENT_BYTES_MAX = 1 << 20;

    /** A group with the values that are currently recorded for it in {@link #schedule} and {@link #totalBytes}. */
    private record Entry(String name, ClassicGroup group, long deadlineMillis, Owner owner, long bytes) {}

    private final int membersMax;
    private final long initialDelayMillis;
    private final Map<String, Entry> groups = new HashMap<>();
    private final TreeSet<Entry> schedule =
            new TreeSet<>(Comparator.comparingLong(Entry::deadlineMillis).thenComparing(Entry::name));
    private final OfferedIds offeredIds;

    /** A group counts against the fair share of its oldest member. */
    private final Capacity totalBytes;

    /**
     * Creates a state machine without groups.
     *
     * @param initialDelayMillis how long the first rebalance of an empty group waits for another member
     * @param totalBytes the capacity to which the groups are charged
     */
    public ClassicGroups(int membersMax, long initialDelayMillis, Capacity totalBytes) {
        this.totalBytes = totalBytes;
        this.offeredIds = new OfferedIds(totalBytes);
        this.membersMax = membersMax;
        this.initialDelayMillis = initialDelayMillis;
    }

    /** Takes over a group from the log. Its timeouts start at {@code sinceMillis}. */
    public void load(String name, ClassicGroupMetadata stored, long sinceMillis) {
        track(name, new ClassicGroup(name, stored, initialDelayMillis, sinceMillis));
    }

    /** Returns the current state of a group, or empty if it has no members. */
    public Optional<ClassicGroupMetadata> describe(String name) {
        return Optional.ofNullable(groups.get(name)).map(entry -> entry.group().metadata());
    }

    /** Returns the principals of a group's members. */
    public Stream<Owner> owners(String name) {
        return Optional.ofNullable(groups.get(name)).stream()
                .flatMap(entry -> entry.group().owners());
    }

    /** Returns whether the member id or the instance id belongs to another principal than the caller. */
    public boolean isForeign(String name, Identity identity, Owner caller) {
        Entry entry = groups.get(name);
        return entry != null && entry.group().isForeign(identity, caller);
    }

    public boolean has(String name, String memberId) {
        Entry entry = groups.get(name);
        return entry != null && entry.group().has(memberId);
    }

    public int memberCount(String name) {
        Entry entry = groups.get(name);
        return entry == null ? 0 : entry.group().size();
    }

    /** Returns the limit on bytes that a join or sync would exceed. The classic protocol has no code for these. */
    public Optional<ApiError> checkSize(String name, ClassicCommand command, Owner caller) {
        Entry entry = groups.get(name);
        Owner payer = entry == null ? caller : entry.owner();
        if (!command.hasJoin()) {
            return entry == null || !command.hasSync()
                    ? Optional.empty()
                    : totalBytes.check(payer, entry.group().growthBy(command));
        }
        ClassicCommand.Builder owned = command.toBuilder();
        ClassicMember member = owned.getJoinBuilder()
                .getMemberBuilder()
                .setOwner(caller.principal())
                .build();
        ClassicGroup group = entry == null ? emptyGroup(name, 0, 0) : entry.group();
        ClassicMember before = group.predecessor(member);
        long growth = sizeBytes(member) - (before == null ? 0 : sizeBytes(before));
        if (growth > 0 && group.memberBytes() + growth > GROUP_METADATA_BYTES_MAX) {
            return Optional.of(new RecordError.MessageTooLarge(
                    "the metadata of the group's members", group.memberBytes() + growth, GROUP_METADATA_BYTES_MAX));
        }
        long offerBytes = needsOffer(command.getJoin(), before) ? OfferedIds.heapBytes(name, member) : 0;
        return totalBytes.check(payer, group.growthBy(owned.build())).or(() -> totalBytes.check(caller, offerBytes));
    }

    private static boolean needsOffer(ClassicCommand.Join join, @Nullable ClassicMember predecessor) {
        return join.getIdSource() == IdSource.OFFERED && !isStatic(join.getMember()) && predecessor == null;
    }

    private ClassicGroup emptyGroup(String name, int generation, long nowMillis) {
        return new ClassicGroup(
                name,
                ClassicGroupMetadata.newBuilder().setGeneration(generation).build(),
                initialDelayMillis,
                nowMillis);
    }

    /**
     * Handles a request that has passed {@link #checkSize}. The response to a join or sync may come in a later call.
     *
     * @param lastGeneration the generation after which the group continues if it has no members
     */
    public void handle(
            String name,
            int lastGeneration,
            long requestId,
            ClassicCommand command,
            long nowMillis,
            ClassicOutput out) {
        Entry entry = groups.get(name);
        ClassicGroup group = entry == null ? emptyGroup(name, lastGeneration, nowMillis) : entry.group();
        switch (command.getTypeCase()) {
            case HEARTBEAT -> {
                ClassicCommand.Heartbeat heartbeat = command.getHeartbeat();
                ClassicError error = group.heartbeat(heartbeat.getSender(), heartbeat.getGeneration(), nowMillis);
                out.respond(requestId, status(error));
                return; // a heartbeat only postpones a deadline, so the schedule remains valid
            }
            case JOIN -> {
                ClassicError error = admit(name, group, command.getJoin(), nowMillis);
                if (error == ClassicError.NONE) {
                    group.join(requestId, command.getJoin(), nowMillis, out);
                } else {
                    out.respond(requestId, status(error));
                }
            }
            case SYNC -> group.sync(requestId, command.getSync(), nowMillis, out);
            case LEAVE -> {
                List<Identity> leaving = command.getLeave().getMembersList();
                List<ClassicError> errors = new ArrayList<>(group.leave(leaving, nowMillis, out));
                for (int i = 0; i < errors.size(); i++) {
                    if (offeredIds.remove(name, leaving.get(i).getMemberId())) {
                        errors.set(i, ClassicError.NONE);
                    }
                }
                out.respond(requestId, ClassicMessages.left(errors));
            }
            case TYPE_NOT_SET -> throw new IllegalArgumentException("the command has no type");
        }
        group.flush(out);
        track(name, group);
    }

    private ClassicError admit(String name, ClassicGroup group, ClassicCommand.Join join, long nowMillis) {
        ClassicMember member = join.getMember();
        boolean wasOffered = !isStatic(member) && offeredIds.isValid(name, member.getId(), nowMillis);
        if (join.getIdSource() == IdSource.CLIENT && !wasOffered) {
            ClassicError error = group.checkMember(identity(member.getId(), member.getInstanceId()));
            if (error != ClassicError.NONE) {
                return error;
            }
        }
        ClassicMember before = group.predecessor(member);

        if (!group.supports(join)) {
            return ClassicError.INCONSISTENT_GROUP_PROTOCOL;
        } else if (before == null && group.size() >= membersMax) {
            return ClassicError.GROUP_MAX_SIZE_REACHED;
        } else if (needsOffer(join, before)) {
            offeredIds.add(name, member, nowMillis);
            return ClassicError.MEMBER_ID_REQUIRED;
        }
        offeredIds.remove(name, member.getId());
        return ClassicError.NONE;
    }

    /** Returns whether all members have requested their assignment for the current generation. */
    public boolean hasSynced(String name) {
        Entry entry = groups.get(name);
        return entry == null || entry.group().hasSynced();
    }

    /** Starts a rebalance if the group is stable. */
    public void rebalance(String name, long nowMillis, ClassicOutput out) {
        Entry entry = groups.get(name);
        if (entry != null) {
            entry.group().rebalance(nowMillis, out);
            entry.group().flush(out);
            track(name, entry.group());
        }
    }

    /** Checks that a member may commit offsets. As in Kafka, a commit also renews the session. */
    public ClassicError checkCommit(String name, Identity sender, int generation, long nowMillis) {
        Entry entry = groups.get(name);
        return entry == null
                ? ClassicError.UNKNOWN_MEMBER_ID
                : entry.group().checkCommit(sender, generation, nowMillis);
    }

    /** Returns the earliest time at which {@link #expire} may have work to do. */
    public OptionalLong nextDeadlineMillis() {
        long next = Math.min(
                offeredIds.nextDeadlineMillis(),
                schedule.isEmpty() ? Long.MAX_VALUE : schedule.first().deadlineMillis());
        return next == Long.MAX_VALUE ? OptionalLong.empty() : OptionalLong.of(next);
    }

    /** Applies the session, rebalance and sync timeouts, and ends initial delays. */
    public void expire(long nowMillis, ClassicOutput out) {
        offeredIds.expire(nowMillis);
        while (!schedule.isEmpty() && schedule.first().deadlineMillis() <= nowMillis) {
            Entry due = schedule.first();
            due.group().expire(nowMillis, out);
            due.group().flush(out);
            track(due.name(), due.group());
        }
    }

    private void track(String name, ClassicGroup group) {
        // Other threads read the pool, so it gets only the differences.
        Map<Owner, Long> growth = new HashMap<>();
        Entry before = groups.remove(name);
        if (before != null) {
            schedule.remove(before);
            growth.put(before.owner(), -before.bytes());
        }
        if (group.size() > 0) {
            Entry entry = new Entry(
                    name,
                    group,
                    group.nextDeadlineMillis(),
                    group.owners().findFirst().orElseThrow(),
                    group.heapBytes());
            groups.put(name, entry);
            schedule.add(entry);
            growth.merge(entry.owner(), entry.bytes(), Long::sum);
        }
        growth.forEach(totalBytes::add);
    }
}
