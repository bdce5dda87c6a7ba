package io.millrace.node.cluster;

import io.millrace.node.storage.KnownMembers;
import io.millrace.raft.model.LogPosition;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The rules for a data directory that is empty or outdated, while the cluster has registered another one for its broker
 * (docs/dev/membership.md#replacing-a-data-directory). Pure.
 *
 * <p>When such a directory joins, the broker's replicas lose their votes, and the registered directory becomes
 * outdated. That cannot be undone. The broker therefore joins only if a serving peer confirms that the other replicas
 * can rebuild all of them, or that an operator has declared the data lost.
 *
 * @param peers the other brokers that respond
 * @param members the newest membership that any of the brokers knows
 */
record DirectoryReplacement(BrokerStatus self, List<BrokerStatus> peers, KnownMembers members) {
    private static final String GUIDE =
            "See \"A broker waits with an empty or outdated directory\" in docs/guides/recovery.md";

    private static final Comparator<BrokerStatus> BY_METADATA_END = Comparator.<BrokerStatus>comparingLong(
                    broker -> metadataEndOf(broker).term())
            .thenComparingLong(broker -> metadataEndOf(broker).index())
            .thenComparingInt(broker -> -broker.brokerId());

    /** Returns why this broker must wait, or empty if its directory may replace the registered one. */
    Optional<String> problem() {
        // A peer with older metadata may not know a new topic, or that the data was declared lost.
        Optional<BrokerStatus> bestInformed =
                peers.stream().filter(peer -> peer.liveBrokers() > 0).max(BY_METADATA_END);
        if (!isRegistered()
                || bestInformed.filter(peer -> peer.objection().isEmpty()).isPresent()) {
            return Optional.empty();
        }
        String situation = self.outdated()
                ? "the data directory is outdated. If a newer one exists, stop this broker and put that one back. "
                : "the data directory is empty, but broker " + self.brokerId() + " has had data. If its volume is not"
                        + " mounted, mount it and restart this broker. ";
        String remedy = restoreRemedy()
                .or(() -> bestInformed.map(this::lossRemedy))
                .orElse("Start the other metadata voters of " + members.voters()
                        + " with their data directories. If half"
                        + " or more of the voters have lost their data, run 'millrace recover'");
        return Optional.of(situation + remedy + ". Nothing was changed. " + GUIDE);
    }

    /** The record of a bootstrap has the index 0. It lists brokers that have not registered yet. */
    private boolean isRegistered() {
        return members.metadataIndex() > 0 && members.httpEndpoints().containsKey(self.brokerId());
    }

    private String lossRemedy(BrokerStatus peer) {
        return "Without this broker's data, the other replicas could not rebuild "
                + peer.objection().orElseThrow()
                + ". Start any brokers that are down. If the data is lost, run 'millrace broker declare-lost "
                + self.brokerId()
                + "', and then 'millrace cluster recover'. If half or more of the metadata voters have lost"
                + " their data, run 'millrace recover' instead";
    }

    /** Returns what an operator can do if outdated directories keep the metadata from having a majority. */
    Optional<String> restoreRemedy() {
        return restoreSource()
                .map(source -> "The brokers " + idsOf(present().filter(BrokerStatus::outdated))
                        + " have outdated directories, so the metadata has no majority. If you have restored volume"
                        + " snapshots, start all brokers, and accept the loss of everything that is newer: on the machine"
                        + " of broker " + source + ", run 'millrace cluster recover --accept-restore DATA_DIR'");
    }

    /**
     * Returns the broker whose metadata continues if an operator accepts a restore. It has the most recent log among
     * the directories that are not outdated. There is none while the voters could still form a majority without the
     * brokers that wait, because the cluster would then have two leaders.
     */
    Optional<Integer> restoreSource() {
        Set<Integer> mayVote = new TreeSet<>(members.voters());
        mayVote.removeAll(idsOf(present().filter(broker -> !hasCurrentData(broker))));
        if (mayVote.size() > members.voters().size() / 2 || present().noneMatch(BrokerStatus::outdated)) {
            return Optional.empty();
        }
        return present()
                .filter(broker ->
                        hasCurrentData(broker) && metadataEndOf(broker).index() > 0)
                .max(BY_METADATA_END)
                .map(BrokerStatus::brokerId);
    }

    private static boolean hasCurrentData(BrokerStatus broker) {
        return broker.cluster().isPresent() && !broker.outdated();
    }

    private static LogPosition metadataEndOf(BrokerStatus broker) {
        return broker.metadataEnd().orElse(LogPosition.ZERO);
    }

    private Stream<BrokerStatus> present() {
        return Stream.concat(Stream.of(self), peers.stream());
    }

    private static Set<Integer> idsOf(Stream<BrokerStatus> brokers) {
        return brokers.map(BrokerStatus::brokerId).collect(Collectors.toCollection(TreeSet::new));
    }
}
