package io.millrace.coordinator.share.lease;

import io.millrace.coordinator.format.ShareCommand.Acquire;
import io.millrace.coordinator.share.state.GroupMemory;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.node.capacity.StateBytes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.LongStream;

/**
 * The requests of one group that wait for messages. They are not stored, because the runtime sends them to the next coordinator.
 *
 * <p>A request must be removed as soon as its response could no longer reach the consumer. Its leases would otherwise
 * expire, and use up a retry.
 */
public final class WaitingRequests {
    private static final int FIXED_BYTES = 700;
    private static final int BYTES_PER_TOPIC_OR_PARTITION = 128;

    /** A stream has up to four requests in flight, and a Kafka consumer one for each broker. */
    private static final int AVERAGE_PER_MEMBER = 16;

    /** The key under which the runtime defers the response to a request. */
    public record WaitId(String group, long number) {}

    record Waiter(WaitId id, LeaseRequest request) {}

    /** @param leases counts consecutive messages of one delivery as one */
    private record Turn(int leases, List<Waiter> waiters) {}

    private static final Comparator<Turn> TURN_ORDER = Comparator.comparingInt(Turn::leases)
            .thenComparingLong(turn -> turn.waiters().get(0).id().number());

    private final ShareGroupState state;
    private final ShareContext context;
    private final Map<WaitId, Waiter> byId = new HashMap<>();
    private final Map<String, List<Waiter>> byMember = new HashMap<>();

    /** The polls that wait only until the group has scanned up to their end offsets, oldest first. */
    private final Map<WaitId, Waiter> shortPolls = new LinkedHashMap<>();

    WaitingRequests(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    /** Adds a request. If the group has no memory for it, it gets no messages, and returns when its wait times out. */
    WaitId add(LeaseRequest request) {
        Waiter waiter = new Waiter(new WaitId(state.name, context.nextWaitId()), request);
        // A client can send requests without joining the group, so they need a limit of their own.
        if (byId.size() < AVERAGE_PER_MEMBER * context.limits.membersMax()
                && state.memory.check(GroupMemory.Part.WAITS, bytesOf(request)).isEmpty()) {
            state.memory.add(GroupMemory.Part.WAITS, bytesOf(request));
            byId.put(waiter.id(), waiter);
            if (request.command().getPoll().getEndOffsetsCount() > 0) {
                shortPolls.put(waiter.id(), waiter);
            }
            byMember.computeIfAbsent(request.memberId(), absent -> new ArrayList<>(1))
                    .add(waiter);
        }
        return waiter.id();
    }

    /** Does nothing if the request no longer waits. */
    void remove(WaitId id) {
        Waiter waiter = byId.remove(id);
        if (waiter != null) {
            shortPolls.remove(id);
            state.memory.add(GroupMemory.Part.WAITS, -bytesOf(waiter.request()));
            byMember.computeIfPresent(waiter.request().memberId(), (member, waiters) -> {
                waiters.removeIf(other -> other.id().equals(id));
                return waiters.isEmpty() ? null : waiters;
            });
        }
    }

    /** Removes some requests of a member, and returns them. */
    List<Waiter> removeIf(String memberId, Predicate<LeaseRequest> condition) {
        List<Waiter> removed = byMember.getOrDefault(memberId, List.of()).stream()
                .filter(waiter -> condition.test(waiter.request()))
                .toList();
        removed.forEach(waiter -> remove(waiter.id()));
        return removed;
    }

    /** Returns a copy of the waiting polls that have end offsets. */
    List<Waiter> shortPolls() {
        return shortPolls.isEmpty() ? List.of() : List.copyOf(shortPolls.values());
    }

    /** Returns the request ids of all waiting polls. */
    public LongStream pollRequestIds() {
        return byId.values().stream()
                .map(waiter -> waiter.request().command())
                .filter(Acquire::hasPoll)
                .mapToLong(Acquire::getRequestId);
    }

    /** Returns a new set of the members that have a matching request. */
    Set<String> membersWith(Predicate<LeaseRequest> condition) {
        Set<String> members = new HashSet<>();
        for (Waiter waiter : byId.values()) {
            if (!members.contains(waiter.request().memberId()) && condition.test(waiter.request())) {
                members.add(waiter.request().memberId());
            }
        }
        return members;
    }

    /**
     * Returns the requests in the order in which they get messages. The member with the fewest leases goes first, so
     * that no consumer prefetches a job while another one is idle. Among equals, the longest wait does. The requests of
     * one member keep their order.
     *
     * <p>The order follows the leases that the caller grants meanwhile. It must not add or remove requests.
     */
    Iterator<Waiter> inTurn() {
        PriorityQueue<Turn> turns = new PriorityQueue<>(TURN_ORDER);
        byMember.values().forEach(waiters -> turns.add(turnOf(waiters)));
        return new Iterator<>() {
            // The remaining requests of the member whose turn it was last.
            private List<Waiter> remaining = List.of();

            @Override
            public boolean hasNext() {
                return !turns.isEmpty() || !remaining.isEmpty();
            }

            @Override
            public Waiter next() {
                if (!remaining.isEmpty()) {
                    turns.add(turnOf(remaining));
                }
                List<Waiter> waiters = turns.remove().waiters();
                remaining = waiters.subList(1, waiters.size());
                return waiters.get(0);
            }
        };
    }

    private Turn turnOf(List<Waiter> waiters) {
        return new Turn(
                state.index().leasedBy(waiters.get(0).request().memberId()).size(), waiters);
    }

    private static long bytesOf(LeaseRequest request) {
        return FIXED_BYTES
                + 2 * StateBytes.of(request.memberId())
                + 4L * request.command().getPoll().getSerializedSize()
                + (long) BYTES_PER_TOPIC_OR_PARTITION
                        * (request.command().getTopicIdsCount()
                                + request.command().getPartitionsCount()
                                + request.command().getPoll().getEndOffsetsCount());
    }
}
