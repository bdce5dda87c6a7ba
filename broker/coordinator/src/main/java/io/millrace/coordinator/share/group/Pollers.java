package io.millrace.coordinator.share.group;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.share.lease.WaitingRequests;
import io.millrace.coordinator.share.protocol.PollOrigin;
import io.millrace.coordinator.share.state.GroupMemory;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.node.capacity.StateBytes;
import io.millrace.protocol.v1.ShareGroupMember;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The workers of a group that poll without a session (docs/dev/queues.md#polls). They are only reported, so they are
 * not stored, and no decision depends on them.
 *
 * <p>A worker is a connection that waits for messages or holds some. A host without such a connection counts as one
 * worker until a session would have timed out. Other connections do not count, because a client may open one for each
 * poll, or take turns among many.
 */
final class Pollers {
    private static final int HOST_BYTES = 160;

    /** A host, as of its latest poll. */
    private record Host(String address, String clientId, long topicId, PollOrigin origin, long untilMillis) {
        long bytes() {
            return HOST_BYTES + StateBytes.of(address) + StateBytes.of(clientId);
        }
    }

    private final ShareGroupState state;
    private final ShareContext context;
    private final WaitingRequests waiters;

    /** By {@link PollOrigin#hostHash}. */
    private final Map<Integer, Host> hosts = new HashMap<>();

    Pollers(ShareGroupState state, ShareContext context, WaitingRequests waiters) {
        this.state = state;
        this.context = context;
        this.waiters = waiters;
    }

    /** Notes the host of a poll. If the group has no capacity for another host, the poll is served but not reported. */
    void onPoll(ShareCommand.Acquire acquire) {
        ShareCommand.Poll poll = acquire.getPoll();
        if (poll.getHost().isEmpty()) {
            return;
        }
        PollOrigin origin = PollOrigin.ofRequest(acquire.getRequestId());
        long untilMillis = context.nowMillis() + state.settings().sessionMillis();
        Host host = new Host(poll.getHost(), poll.getClientId(), poll.getTopic().getId(), origin, untilMillis);
        Host previous = hosts.get(origin.hostHash());
        long growthBytes = host.bytes() - (previous == null ? 0 : previous.bytes());
        if ((previous != null || hosts.size() < context.limits.membersMax())
                && state.memory.check(GroupMemory.Part.POLLERS, growthBytes).isEmpty()) {
            state.memory.add(GroupMemory.Part.POLLERS, growthBytes);
            hosts.put(origin.hostHash(), host);
        }
    }

    /** Forgets the hosts that have stopped polling. One that is busy with a long job stays. */
    void expire() {
        List<Host> silent = hosts.values().stream()
                .filter(host -> host.untilMillis() <= context.nowMillis())
                .toList();
        Set<Integer> busy = silent.isEmpty() ? Set.of() : hostsOf(activeConnections());
        for (Host host : silent) {
            if (!busy.contains(host.origin().hostHash())) {
                hosts.remove(host.origin().hostHash());
                state.memory.add(GroupMemory.Part.POLLERS, -host.bytes());
            }
        }
    }

    /** Returns the address from which a recent poll came, or an empty string if it is not known. */
    String hostOf(long requestId) {
        Host host = hosts.get(PollOrigin.ofRequest(requestId).hostHash());
        return host == null ? "" : host.address();
    }

    /** Returns at most as many workers as a group can have members. Takes linear time in the leases and waits. */
    List<ShareReply.MemberSummary> describe() {
        if (hosts.isEmpty()) {
            return List.of();
        }
        Map<PollOrigin, Integer> workers = activeConnections();
        Set<Integer> busy = hostsOf(workers);
        hosts.values().stream()
                .filter(host -> !busy.contains(host.origin().hostHash()))
                .forEach(host -> workers.put(host.origin(), 0));
        return workers.entrySet().stream()
                .limit(context.limits.membersMax())
                .map(worker -> describe(worker.getKey(), worker.getValue()))
                .toList();
    }

    private ShareReply.MemberSummary describe(PollOrigin origin, int leased) {
        Host host = Objects.requireNonNull(hosts.get(origin.hostHash()));
        return ShareReply.MemberSummary.newBuilder()
                .setHost("/" + host.address())
                .addTopicIds(host.topicId())
                .setMember(ShareGroupMember.newBuilder()
                        .setMemberId(host.address() + ":" + origin.port())
                        .setClientId(host.clientId())
                        .setLeased(leased)
                        .setPolls(true))
                .build();
    }

    /** Returns the number of leases of each connection that waits or has any, if its host is known. */
    private Map<PollOrigin, Integer> activeConnections() {
        Map<PollOrigin, Integer> leases = new TreeMap<>();
        waiters.pollRequestIds().forEach(id -> leases.put(PollOrigin.ofRequest(id), 0));
        state.index()
                .leased()
                .filter(range -> range.delivery().getIsPolled())
                .forEach(range -> leases.merge(
                        PollOrigin.ofRequest(range.delivery().getRequestId()), range.size(), Integer::sum));
        leases.keySet().removeIf(origin -> !hosts.containsKey(origin.hostHash()));
        return leases;
    }

    private static Set<Integer> hostsOf(Map<PollOrigin, Integer> connections) {
        return connections.keySet().stream().map(PollOrigin::hostHash).collect(Collectors.toSet());
    }
}
