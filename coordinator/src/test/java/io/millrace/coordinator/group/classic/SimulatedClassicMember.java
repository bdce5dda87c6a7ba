package io.millrace.coordinator.group.classic;

import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicCommand.IdSource;
import io.millrace.coordinator.classic.ClassicCommand.Identity;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * A consumer process that behaves like Kafka's Java client. It has one request in flight. A subscription lists the
 * partitions that the member owns. An assignment starts with the number of the leader's proposal.
 */
final class SimulatedClassicMember {
    static final int PARTITIONS = 6;
    private static final int SESSION_MILLIS = 1_500;
    private static final int REBALANCE_MILLIS = 2_500;

    final String instanceId;
    final Set<Integer> owned = new TreeSet<>();
    String memberId = "";
    int generation = -1;
    boolean running = true;
    boolean stable;

    private final ClassicSimulation world;
    private final boolean cooperative;
    private final boolean oldClient;
    private int attempt;

    SimulatedClassicMember(ClassicSimulation world, String instanceId, boolean cooperative, boolean oldClient) {
        this.world = world;
        this.instanceId = instanceId;
        this.cooperative = cooperative;
        this.oldClient = oldClient;
        join();
    }

    /** Returns the name under which a member keeps its assignment. */
    static String slot(String memberId, String instanceId) {
        return instanceId.isEmpty() ? memberId : instanceId;
    }

    static List<Integer> numbers(Bytes bytes) {
        return Arrays.stream(bytes.toUtf8().split(",", -1))
                .filter(number -> !number.isEmpty())
                .map(Integer::valueOf)
                .toList();
    }

    private static Bytes bytes(List<Integer> numbers) {
        return Bytes.utf8(numbers.stream().map(String::valueOf).collect(Collectors.joining(",")));
    }

    void leave() {
        running = false;
        Identity self = identity();
        world.send(id -> world.handle(id, new ClassicCommand.Leave(List.of(self))), reply -> {});
    }

    private Identity identity() {
        return new Identity(memberId, instanceId);
    }

    private void join() {
        stable = false;
        if (!cooperative) {
            owned.clear();
        }
        Bytes subscription = bytes(List.copyOf(owned));
        List<ClassicMember.Protocol> protocols = (oldClient ? List.of("old", "new") : List.of("new", "old"))
                .stream()
                        .map(name -> new ClassicMember.Protocol(name, subscription))
                        .toList();
        String knownId = memberId;
        IdSource source = !knownId.isEmpty() ? IdSource.CLIENT : oldClient ? IdSource.GENERATED : IdSource.OFFERED;
        call(REBALANCE_MILLIS + 500, this::join, this::onJoined, id -> {
            String joiningId = knownId.isEmpty() ? "member-" + id : knownId;
            ClassicMember member = new ClassicMember(
                    joiningId, instanceId, "c", "h", SESSION_MILLIS, REBALANCE_MILLIS, protocols, Owner.NONE);
            world.handle(id, new ClassicCommand.Join(member, source, "consumer", !oldClient));
        });
    }

    private void onJoined(ClassicSimulation.Response response) {
        ClassicReply.Joined joined = (ClassicReply.Joined) Objects.requireNonNull(response.reply());
        memberId = joined.memberId();
        generation = joined.generation();
        boolean assigns = joined.leader().equals(memberId) && !joined.skipAssignment();
        ClassicCommand.Sync sync = new ClassicCommand.Sync(
                identity(), generation, "consumer", joined.protocol(), assigns ? assign(joined.members()) : Map.of());
        call(REBALANCE_MILLIS, this::join, this::onSynced, id -> world.handle(id, sync));
    }

    /** Assigns round-robin. A partition that another member still owns is withheld until the next rebalance. */
    private Map<String, Bytes> assign(List<ClassicReply.Subscription> subscriptions) {
        List<ClassicReply.Subscription> members = new ArrayList<>(subscriptions);
        members.sort(Comparator.comparing(member -> slot(member.memberId(), member.instanceId())));
        Map<String, Bytes> byMemberId = new HashMap<>();
        Map<String, Bytes> bySlot = new HashMap<>();
        for (int i = 0; i < members.size(); i++) {
            ClassicReply.Subscription member = members.get(i);
            List<Integer> assignment = new ArrayList<>(List.of(world.proposals.size()));
            for (int partition = i; partition < PARTITIONS; partition += members.size()) {
                Integer wanted = partition;
                if (members.stream()
                        .noneMatch(other -> !other.equals(member)
                                && numbers(other.metadata()).contains(wanted))) {
                    assignment.add(partition);
                }
            }
            byMemberId.put(member.memberId(), bytes(assignment));
            bySlot.put(slot(member.memberId(), member.instanceId()), bytes(assignment));
        }
        world.proposals.add(new ClassicSimulation.Proposal(generation, bySlot));
        return byMemberId;
    }

    private void onSynced(ClassicSimulation.Response response) {
        List<Integer> numbers = numbers(((ClassicReply.Synced) Objects.requireNonNull(response.reply())).assignment());
        List<Integer> assigned = numbers.subList(1, numbers.size());
        boolean revoked = owned.retainAll(assigned);
        owned.addAll(assigned);
        if (revoked) {
            join();
        } else {
            stable = true;
            poll();
        }
    }

    private void poll() {
        Identity self = identity();
        int sentGeneration = generation;
        List<Integer> partitions = List.copyOf(owned);
        Consumer<Long> request = world.random.nextBoolean()
                ? id -> world.commit(id, self, sentGeneration, partitions)
                : id -> world.handle(id, new ClassicCommand.Heartbeat(self, sentGeneration));
        call(400, this::poll, response -> later(200, this::poll), request);
    }

    private void call(
            long timeoutMillis,
            Runnable retry,
            Consumer<ClassicSimulation.Response> onSuccess,
            Consumer<Long> request) {
        if (!running) {
            return;
        }
        later(timeoutMillis, retry);
        int sent = attempt;
        world.send(request, response -> {
            if (!running || attempt != sent) {
                return;
            }
            attempt++;
            if (response.reply() == null) { // NOT_COORDINATOR
                later(50, retry);
            } else if (response.reply() instanceof ClassicReply.Status status && status.error() != ClassicError.NONE) {
                onError(status.error(), response.offeredId());
            } else {
                onSuccess.accept(response);
            }
        });
    }

    private void onError(ClassicError error, String offeredId) {
        switch (error) {
            case MEMBER_ID_REQUIRED -> memberId = offeredId;
            case REBALANCE_IN_PROGRESS -> {}
            case ILLEGAL_GENERATION -> owned.clear();
            case UNKNOWN_MEMBER_ID -> {
                owned.clear();
                memberId = "";
            }
            case FENCED_INSTANCE_ID -> running = false;
            default -> throw new AssertionError("unexpected error " + error);
        }
        stable = false;
        later(10, this::join);
    }

    /** Runs an action after a delay, unless something else happens to this member first. */
    private void later(long delayMillis, Runnable action) {
        int scheduled = ++attempt;
        world.after(delayMillis, () -> {
            if (running && attempt == scheduled) {
                action.run();
            }
        });
    }
}
