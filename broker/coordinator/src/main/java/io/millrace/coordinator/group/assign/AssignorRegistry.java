package io.millrace.coordinator.group.assign;

import io.millrace.protocol.PartitionKey;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The assignors of a broker, by name. */
public final class AssignorRegistry {
    private static final Logger LOG = LoggerFactory.getLogger(AssignorRegistry.class);

    public static final String STICKY = "sticky";
    public static final String RANGE = "range";
    public static final String ROUND_ROBIN = "round-robin";
    public static final String RACK_AWARE = "rack-aware";

    private final SortedMap<String, Assignor> byName = new TreeMap<>();

    private AssignorRegistry(Iterable<Assignor> added) {
        List.of(
                        new StickyAssignor(STICKY, false),
                        new RangeAssignor(),
                        new RoundRobinAssignor(),
                        new StickyAssignor(RACK_AWARE, true))
                .forEach(assignor -> byName.put(assignor.name(), assignor));
        added.forEach(assignor -> byName.putIfAbsent(assignor.name(), assignor));
    }

    /** Returns a registry with only the built-in assignors. */
    public static AssignorRegistry builtIn() {
        return new AssignorRegistry(List.of());
    }

    public static AssignorRegistry with(Collection<Assignor> added) {
        return new AssignorRegistry(added);
    }

    /**
     * Returns a registry with the built-in assignors and those on the class path. Built-in names cannot be overridden.
     */
    public static AssignorRegistry discover() {
        return new AssignorRegistry(ServiceLoader.load(Assignor.class));
    }

    public Set<String> names() {
        return Collections.unmodifiableSet(byName.keySet());
    }

    /**
     * Returns the target assignment by member id. Falls back to the sticky assignor if the named one is missing, fails,
     * or returns an invalid result.
     */
    public Map<String, SortedSet<PartitionKey>> assign(String name, AssignmentSpec spec) {
        return Optional.ofNullable(byName.get(name))
                .flatMap(assignor -> tryAssign(assignor, spec))
                .or(() -> tryAssign(new StickyAssignor(STICKY, false), spec))
                .orElseThrow();
    }

    private static Optional<Map<String, SortedSet<PartitionKey>>> tryAssign(Assignor assignor, AssignmentSpec spec) {
        try {
            Map<String, Set<PartitionKey>> assignment = assignor.assign(spec);
            if (isValid(assignment, spec)) {
                return Optional.of(complete(assignment, spec));
            }
            LOG.error(
                    "Assignor {} left a partition unassigned, assigned it twice, or assigned it to a non-subscriber",
                    assignor.name());
        } catch (RuntimeException | LinkageError | StackOverflowError e) {
            // Uncaught, such errors would crash this broker, and then each of the group's next coordinators.
            LOG.error("Assignor {} failed", assignor.name(), e);
        }
        return Optional.empty();
    }

    private static boolean isValid(Map<String, Set<PartitionKey>> assignment, AssignmentSpec spec) {
        Set<PartitionKey> assigned = new HashSet<>();
        for (AssignmentSpec.Member member : spec.members()) {
            for (PartitionKey partition : assignment.getOrDefault(member.id(), Set.of())) {
                if (!spec.partitions().containsKey(partition)
                        || !member.subscribesTo(partition)
                        || !assigned.add(partition)) {
                    return false;
                }
            }
        }
        Map<Long, List<AssignmentSpec.Member>> subscribers = spec.subscribers();
        return spec.partitions().keySet().stream()
                .allMatch(partition -> assigned.contains(partition) || !subscribers.containsKey(partition.topicId()));
    }

    private static Map<String, SortedSet<PartitionKey>> complete(
            Map<String, Set<PartitionKey>> assignment, AssignmentSpec spec) {
        Map<String, SortedSet<PartitionKey>> complete = new TreeMap<>();
        for (AssignmentSpec.Member member : spec.members()) {
            complete.put(member.id(), new TreeSet<>(assignment.getOrDefault(member.id(), Set.of())));
        }
        return complete;
    }
}
