package io.millrace.coordinator.group.classic;

import com.google.protobuf.ByteString;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicCommand.IdSource;
import io.millrace.coordinator.classic.ClassicCommand.Identity;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicFixtures;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.coordinator.group.state.GroupFixtures;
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

    static List<Integer> numbers(ByteString bytes) {
        return Arrays.stream(bytes.toStringUtf8().split(",", -1))
                .filter(number -> !number.isEmpty())
                .map(Integer::valueOf)
                .toList();
    }

    private static ByteString bytes(List<Integer> numbers) {
        return ByteString.copyFromUtf8(numbers.stream().map(String::valueOf).collect(Collectors.joining(",")));
    }

    void leave() {
        running = false;
        Identity self = identity();
        world.send(id -> world.handle(id, ClassicMessages.leave(List.of(self))), reply -> {});
    }

    private Identity identity() {
        return ClassicMessages.identity(memberId, instanceId);
    }

    private void join() {
        stable = false;
        if (!cooperative) {
            owned.clear();
        }
        ByteString subscription = bytes(List.copyOf(owned));
        List<ClassicMember.Protocol> protocols = (oldClient ? List.of("old", "new") : List.of("new", "old"))
                .stream()
                        .map(name -> ClassicFixtures.protocol(name, subscription))
                        .toList();
        String knownId = memberId;
        IdSource source = !knownId.isEmpty() ? IdSource.CLIENT : oldClient ? IdSource.GENERATED : IdSource.OFFERED;
        call(REBALANCE_MILLIS + 500, this::join, this::onJoined, id -> {
            String joiningId = knownId.isEmpty() ? "member-" + id : knownId;
            ClassicMember member = ClassicFixtures.member(
                    joiningId, instanceId, "c", "h", SESSION_MILLIS, REBALANCE_MILLIS, protocols);
            world.handle(id, ClassicFixtures.join(member, source, "consumer", !oldClient));
        });
    }

    private void onJoined(ClassicSimulation.Response response) {
        ClassicReply.Joined joined =
                GroupFixtures.expect(Objects.requireNonNull(response.reply()), ClassicReply.Joined.class);
        memberId = joined.getMemberId();
        generation = joined.getGeneration();
        boolean assigns = joined.getLeader().equals(memberId) && !joined.getSkipAssignment();
        ClassicCommand sync = ClassicFixtures.sync(
                identity(),
                generation,
                "consumer",
                joined.getProtocol(),
                assigns ? assign(joined.getMembersList()) : Map.of());
        call(REBALANCE_MILLIS, this::join, this::onSynced, id -> world.handle(id, sync));
    }

    /** Assigns round-robin. A partition that another member still owns is withheld until the next rebalance. */
    private Map<String, ByteString> assign(List<ClassicReply.Subscription> subscriptions) {
        List<ClassicReply.Subscription> members = new ArrayList<>(subscriptions);
        members.sort(Comparator.comparing(member -> slot(member.getMemberId(), member.getInstanceId())));
        Map<String, ByteString> byMemberId = new HashMap<>();
        Map<String, ByteString> bySlot = new HashMap<>();
        for (int i = 0; i < members.size(); i++) {
            ClassicReply.Subscription member = members.get(i);
            List<Integer> assignment = new ArrayList<>(List.of(world.proposals.size()));
            for (int partition = i; partition < PARTITIONS; partition += members.size()) {
                Integer wanted = partition;
                if (members.stream()
                        .noneMatch(other -> !other.equals(member)
                                && numbers(other.getMetadata()).contains(wanted))) {
                    assignment.add(partition);
                }
            }
            byMemberId.put(member.getMemberId(), bytes(assignment));
            bySlot.put(slot(member.getMemberId(), member.getInstanceId()), bytes(assignment));
        }
        world.proposals.add(new ClassicSimulation.Proposal(generation, bySlot));
        return byMemberId;
    }

    private void onSynced(ClassicSimulation.Response response) {
        List<Integer> numbers =
                numbers(GroupFixtures.expect(Objects.requireNonNull(response.reply()), ClassicReply.Synced.class)
                        .getAssignment());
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
                : id -> world.handle(id, ClassicFixtures.heartbeat(self, sentGeneration));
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
            } else if (response.reply().hasStatus() && response.reply().getStatus() != ClassicError.NONE) {
                onError(response.reply().getStatus(), response.offeredId());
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
