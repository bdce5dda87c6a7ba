package io.millrace.cli.mirror;

import io.millrace.cli.mirror.state.StateCopier;
import io.millrace.client.admin.StandbyAdmin.TopicIdentity;
import io.millrace.protocol.standby.ClusterRole;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The entries of the {@link MirrorLedger} that say which records two clusters have in common. They are stored, so their
 * format must not change. Pure.
 *
 * <pre>
 * UUID        CLUSTER/EPOCH SOURCE_ID         the topic is a copy of that one
 * doubt UUID  TEXT                            the copy may differ from it
 * end UUID    EPOCH ID SOURCE_ID END,END,...  where the partitions ended with that epoch; the source may be "-"
 * synced      MILLIS                          a wall-clock time at which all copies were complete
 * </pre>
 */
final class Lineage {
    static final String DOUBT = "doubt ";
    static final String END = "end ";
    static final String SYNCED = "synced";

    /** The point of divergence of a topic. Below the ends, it has the records of the source. */
    record Divergence(String copyId, String sourceId, List<Long> ends) {
        String encode(long epoch) {
            return epoch + " " + copyId + " " + sourceId + " "
                    + ends.stream().map(String::valueOf).collect(Collectors.joining(","));
        }
    }

    private Lineage() {}

    /** Names the primary of a standby. Copies of an earlier epoch have diverged since, so they do not match. */
    static String originOf(ClusterRole standby) {
        return standby.peer().clusterId() + "/" + standby.epoch();
    }

    /** Returns the id as {@link SourceCluster} reports it to a standby. */
    static String topicId(TopicIdentity topic) {
        return Long.toString(topic.id());
    }

    /** Returns the id of the primary's topic of which this one is a true copy. */
    static Optional<String> sourceOf(UUID topic, ClusterRole standby, Map<String, String> ledger) {
        String prefix = originOf(standby) + " ";
        return Optional.ofNullable(ledger.get(topic.toString()))
                .filter(origin -> origin.startsWith(prefix) && !ledger.containsKey(DOUBT + topic))
                .map(origin -> origin.substring(prefix.length()));
    }

    /** Returns the divergences at the end of an epoch, by the UUID of the former copy. */
    static Map<UUID, Divergence> divergences(long epoch, Map<String, String> ledger) {
        Map<UUID, Divergence> found = new TreeMap<>();
        ledger.forEach((key, value) -> {
            if (key.startsWith(END) && value.startsWith(epoch + " ")) {
                String[] fields = value.split(" ", 4);
                UUID copy = UUID.fromString(key.substring(END.length()));
                found.put(
                        copy,
                        new Divergence(
                                fields[1],
                                fields[2],
                                Stream.of(fields[3].split(","))
                                        .map(Long::valueOf)
                                        .toList()));
            }
        });
        return found;
    }

    /**
     * Returns the entries that an old primary takes over. They mark the users and groups that both clusters share, so
     * that it does not keep a deleted super user as one of its own.
     */
    static Map<String, String> inherited(Map<String, String> ledger) {
        Map<String, String> entries = new TreeMap<>(ledger);
        entries.values().retainAll(Set.of(StateCopier.COPIED));
        entries.put(SYNCED, ledger.getOrDefault(SYNCED, ""));
        return entries;
    }
}
