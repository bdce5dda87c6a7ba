package io.millrace.coordinator.group.assign;

import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * An assignor that deals out the partitions of all topics to the members in turn, and skips members that do not
 * subscribe to the topic.
 */
final class RoundRobinAssignor implements Assignor {
    @Override
    public String name() {
        return AssignorRegistry.ROUND_ROBIN;
    }

    @Override
    public Map<String, Set<PartitionKey>> assign(AssignmentSpec spec) {
        List<AssignmentSpec.Member> members = spec.members();
        AssignmentBuilder assignment = new AssignmentBuilder(spec);
        int next = 0;
        for (PartitionKey partition : spec.partitions().keySet()) {
            for (int skipped = 0; skipped < members.size(); skipped++) {
                AssignmentSpec.Member candidate = members.get((next + skipped) % members.size());
                if (candidate.subscribesTo(partition)) {
                    assignment.assign(partition, candidate);
                    next = (next + skipped + 1) % members.size();
                    break;
                }
            }
        }
        return assignment.result();
    }
}
