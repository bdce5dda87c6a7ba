package io.millrace.node.storage;

import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.routing.MemberId;
import java.io.File;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The removal of what Akka Persistence has stored for the replicas of deleted topics: their events in the journal, and
 * their snapshot files. Akka deletes those only for a running actor, and always keeps the latest ones.
 *
 * <p>A replica that was reassigned keeps its term and vote until its topic is deleted, because it can return under the
 * same name.
 *
 * @param snapshots the directory of Akka's local snapshot store
 * @param journal deletes the events of the persistence ids that a predicate selects
 */
public record JournalCleaner(Path snapshots, Consumer<Predicate<String>> journal) {
    private static final Logger LOG = LoggerFactory.getLogger(JournalCleaner.class);

    /** Akka names a file by its URL-encoded persistence id, its sequence number and its time. */
    private static final Pattern SNAPSHOT_FILE = Pattern.compile("snapshot-(.+)-\\d+-\\d+(\\.tmp)?");

    /**
     * Deletes the events and snapshots. After a failure, the next call deletes the rest. Blocks.
     *
     * @param isDeleted tests the id of a topic
     */
    public void clean(LongPredicate isDeleted) {
        Predicate<String> isObsolete = persistenceId -> belongsTo(isDeleted, persistenceId);
        try {
            journal.accept(isObsolete);
        } catch (RuntimeException e) { // The disk may have failed, or the broker may be stopping.
            LOG.warn("Cannot delete the journal's events of deleted topics, and will try again: {}", e.toString());
        }
        File[] files = snapshots.toFile().listFiles();
        for (File file : files == null ? new File[0] : files) {
            Matcher name = SNAPSHOT_FILE.matcher(file.getName());
            if (name.matches() && isObsolete.test(URLDecoder.decode(name.group(1), StandardCharsets.UTF_8))) {
                var _ = file.delete();
            }
        }
    }

    private static boolean belongsTo(LongPredicate topicIds, String persistenceId) {
        if (!persistenceId.startsWith(MemberId.PERSISTENCE_PREFIX)) {
            return false;
        }
        ReplicaId replica = ReplicaId.parse(persistenceId.substring(MemberId.PERSISTENCE_PREFIX.length()));
        return !replica.isMetadata() && topicIds.test(replica.topicId());
    }
}
