package io.millrace.controller.placement;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The rule that lets a Raft group keep its majority when any one rack is lost. Pure. */
public final class RackSpread {
    private RackSpread() {}

    /**
     * Replaces as few members as possible, so that no rack has a majority. Earlier members are kept. Returns
     * {@code members} if the candidates do not allow that, as with two racks, or if their number is even, as while an
     * operator replaces a voter.
     *
     * @param candidates the brokers that may be added, best first; those without a rack are ignored
     */
    public static List<Integer> spread(ClusterMetadata metadata, List<Integer> members, List<Integer> candidates) {
        if (members.size() % 2 == 0) {
            return members;
        }
        List<Integer> chosen = new ArrayList<>();
        Map<String, Integer> countByRack = new HashMap<>();
        for (int broker :
                Stream.concat(members.stream(), candidates.stream()).distinct().toList()) {
            boolean fits = metadata.broker(broker)
                    .flatMap(BrokerRegistration::rack)
                    .map(rack -> countByRack.merge(rack, 1, Integer::sum) <= members.size() / 2)
                    .orElse(members.contains(broker));
            if (fits) {
                chosen.add(broker);
            }
            if (chosen.size() == members.size()) {
                return List.copyOf(chosen);
            }
        }
        return members;
    }
}
