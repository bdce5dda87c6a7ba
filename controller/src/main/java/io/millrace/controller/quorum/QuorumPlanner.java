package io.millrace.controller.quorum;

import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.api.ControllerResult.Respond;
import io.millrace.controller.api.ControllerResult.Submit;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.placement.RackSpread;
import io.millrace.errors.ClusterError;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * The rules that choose the voters of the metadata group (docs/dev/membership.md#metadata-voters). Pure.
 *
 * <ul>
 *   <li>The quorum grows to the configured size as brokers join, but only to an odd number: two voters tolerate no more
 *       failures than one, and need both.
 *   <li>A voter that is draining or lost is replaced if another broker is available.
 *   <li>While all voters are healthy, a majority in one rack is spread over other racks.
 *   <li>Only an operator shrinks the quorum: by removing a voter, or by draining so many brokers that too few remain.
 * </ul>
 *
 * <p>This class only sets the target. The Raft leader promotes a broker once it has caught up, and never takes a step
 * that would leave the reachable voters without a majority.
 */
public final class QuorumPlanner {
    private final ClusterMetadata metadata;
    private final MetadataQuorum quorum;
    private final Set<Integer> live;
    private final int quorumSize;

    /**
     * @param live the reachable brokers
     * @param quorumSize the number of voters to grow to
     */
    public QuorumPlanner(ClusterMetadata metadata, Set<Integer> live, int quorumSize) {
        this.metadata = metadata;
        this.quorum = metadata.quorum();
        this.live = live;
        this.quorumSize = quorumSize;
    }

    /**
     * Returns the change that the controller makes without a request, or empty if the target is correct.
     *
     * @param lost brokers that have been unreachable for longer than the replacement delay
     */
    public Optional<MetadataCommand.SetVoters> automaticChange(Set<Integer> lost) {
        if (quorum.target().isEmpty()) {
            return Optional.empty();
        }
        NavigableSet<Integer> target = plan(quorum.target(), quorum.excluded(), lost, sizeAfterDrains());
        if (target.equals(quorum.voters())
                && live.containsAll(target)
                && quorum.recovering().isEmpty()) {
            List<Integer> candidates = candidates(quorum.excluded(), target);
            target = new TreeSet<>(RackSpread.spread(metadata, List.copyOf(target), candidates));
        }
        return target.equals(quorum.target()) ? Optional.empty() : Optional.of(command(target, quorum.excluded()));
    }

    /** Decides on an operator's request to make a broker a voter. */
    public ControllerResult add(int broker) {
        if (metadata.broker(broker).isEmpty()) {
            return ControllerResult.failed(new ClusterError.UnknownBroker(broker));
        } else if (quorum.target().contains(broker)) {
            return unchanged();
        } else if (!live.contains(broker)) {
            return reject("broker " + broker + " is unreachable; start it before you add it to the voters");
        } else if (metadata.draining().contains(broker)) {
            return reject("broker " + broker + " is draining; undrain it before you add it to the voters");
        } else if (quorum.target().size() >= MetadataQuorum.VOTERS_MAX) {
            return reject("the quorum already has " + MetadataQuorum.VOTERS_MAX
                    + " voters, which is the limit; remove a voter first");
        }
        return submitIfSafe(with(quorum.target(), broker), without(quorum.excluded(), broker));
    }

    /**
     * Decides on an operator's request to demote a voter. Another broker replaces it if the quorum would become too
     * small.
     */
    public ControllerResult remove(int broker) {
        if (!quorum.target().contains(broker)) {
            boolean known = metadata.broker(broker).isPresent() || quorum.includes(broker);
            return known ? unchanged() : ControllerResult.failed(new ClusterError.UnknownBroker(broker));
        }
        NavigableSet<Integer> excluded = with(quorum.excluded(), broker);
        NavigableSet<Integer> remaining = without(quorum.target(), broker);
        int wanted = Math.max(remaining.size(), Math.min(quorum.target().size(), quorumSize));
        NavigableSet<Integer> target = plan(remaining, excluded, Set.of(), wanted);
        return target.isEmpty()
                ? reject("broker " + broker
                        + " is the only voter, and no other broker can replace it; start another broker first")
                : submitIfSafe(target, excluded);
    }

    /** Returns why a draining broker could not be stopped afterwards, or empty if it could. */
    public Optional<String> drainProblem(int broker) {
        NavigableSet<Integer> target = plan(quorum.target(), quorum.excluded(), Set.of(), sizeAfterDrains());
        List<Integer> left = target.stream()
                .filter(voter -> live.contains(voter) && !metadata.draining().contains(voter))
                .toList();
        return target.contains(broker) && left.size() <= target.size() / 2
                ? Optional.of("without it, only " + left + " of the metadata voters " + target
                        + " would be left, which is not a majority; start or undrain the others, or add a broker first")
                : Optional.empty();
    }

    /** Returns the present size, or the largest odd one that the brokers that are not draining allow. */
    private int sizeAfterDrains() {
        Set<Integer> remaining = new TreeSet<>(metadata.brokers().keySet());
        remaining.addAll(quorum.target()); // An initial voter may not have registered yet.
        remaining.removeAll(metadata.draining());
        return remaining.size() < quorum.target().size()
                ? Math.max(1, largestOddUpTo(remaining.size()))
                : quorum.target().size();
    }

    /**
     * Keeps the usable members of {@code current} and fills the other places.
     *
     * @param wanted the number of voters to reach if there are enough brokers
     */
    private NavigableSet<Integer> plan(Set<Integer> current, Set<Integer> excluded, Set<Integer> lost, int wanted) {
        List<Integer> kept = current.stream()
                .filter(broker -> !metadata.draining().contains(broker) && !lost.contains(broker))
                .filter(broker -> quorum.voters().contains(broker) || live.contains(broker))
                .toList();
        List<Integer> candidates = candidates(excluded, kept);
        List<Integer> irreplaceable = quorum.voters().stream()
                .filter(broker -> !excluded.contains(broker))
                .toList();
        int available = kept.size() + candidates.size();
        int count = available >= wanted
                ? Math.max(wanted, largestOddUpTo(Math.min(quorumSize, available)))
                : Math.max(Math.min(wanted, quorum.voters().size()), largestOddUpTo(available));

        NavigableSet<Integer> target = new TreeSet<>();
        for (List<Integer> source : List.of(kept, candidates, irreplaceable)) {
            while (target.size() < count && !target.containsAll(source)) {
                target.add(best(source, target));
            }
        }
        return target;
    }

    private List<Integer> candidates(Set<Integer> excluded, Collection<Integer> kept) {
        return metadata.activeBrokers().stream()
                .filter(broker -> live.contains(broker) && !excluded.contains(broker) && !kept.contains(broker))
                .toList();
    }

    /** Prefers a current voter, then a reachable broker, then a rack with few voters, then a low id. */
    private int best(Collection<Integer> source, Set<Integer> chosen) {
        return source.stream()
                .filter(broker -> !chosen.contains(broker))
                .min(Comparator.<Integer, Boolean>comparing(
                                broker -> !quorum.voters().contains(broker))
                        .thenComparing(broker -> !live.contains(broker))
                        .thenComparingLong(broker -> countInSameRack(broker, chosen))
                        .thenComparing(Comparator.naturalOrder()))
                .orElseThrow();
    }

    private long countInSameRack(int broker, Set<Integer> others) {
        Optional<String> rack = rackOf(broker);
        return others.stream()
                .filter(other -> rack.isPresent() && rack.equals(rackOf(other)))
                .count();
    }

    private Optional<String> rackOf(int broker) {
        return metadata.broker(broker).flatMap(BrokerRegistration::rack);
    }

    private ControllerResult submitIfSafe(NavigableSet<Integer> target, NavigableSet<Integer> excluded) {
        List<Integer> healthy = target.stream()
                .filter(voter -> live.contains(voter) && !quorum.recovering().contains(voter))
                .toList();
        return healthy.size() > target.size() / 2
                ? new Submit(command(target, excluded))
                : reject("the quorum would be lost: only " + healthy + " of the new voters " + target
                        + " can vote now; start or remove the unavailable voters first");
    }

    private MetadataCommand.SetVoters command(NavigableSet<Integer> target, NavigableSet<Integer> excluded) {
        return new MetadataCommand.SetVoters(metadata.controllerEpoch(), target, excluded);
    }

    private ControllerResult unchanged() {
        return new Respond(new ControllerReply.Changed(0, metadata.appliedIndex()));
    }

    private static ControllerResult reject(String problem) {
        return ControllerResult.failed(new ClusterError.VoterChangeRefused(problem));
    }

    private static int largestOddUpTo(int limit) {
        return limit % 2 == 0 ? limit - 1 : limit;
    }

    private static NavigableSet<Integer> with(Set<Integer> brokers, int broker) {
        NavigableSet<Integer> result = new TreeSet<>(brokers);
        result.add(broker);
        return result;
    }

    private static NavigableSet<Integer> without(Set<Integer> brokers, int broker) {
        NavigableSet<Integer> result = new TreeSet<>(brokers);
        result.remove(broker);
        return result;
    }
}
