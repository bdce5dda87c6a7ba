package io.millrace.tiering;

import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.remote.DamagedObjectException;
import io.millrace.partition.replica.remote.LocalBatches;
import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.partition.replica.remote.UploadRound;
import io.millrace.partition.replica.remote.UploadScheduler;
import io.millrace.store.MissingObjectException;
import io.millrace.store.ObjectStore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The writer of the remote logs in one store. All methods block. Thread-safe.
 *
 * <p>One rule makes deletion safe. A manifest refers only to objects of its own generation and to those of the
 * committed manifest that it was derived from. <b>An object that is older than a committed manifest, and is not
 * reachable from it, can therefore never become reachable.</b> This holds whichever broker deletes it, and however late.
 */
public final class Archiver {
    /** The references in a page. A million objects need three levels of pages. */
    public static final int PAGE_REFS = 64;

    /** A partition uploads nothing while it sweeps, so a long sweep is spread over several rounds. */
    static final int SWEEP_DELETIONS_MAX = 256;

    private static final Logger LOG = LoggerFactory.getLogger(Archiver.class);
    private static final int KEY_BYTES_MAX = 1_024;

    /** The signal that ends a listing early. */
    private static final class SweepLimitException extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    private final ObjectStore store;
    private final RemoteReader reader;
    private final int pageRefs;

    public Archiver(ObjectStore store, RemoteReader reader, int pageRefs) {
        this.store = store;
        this.reader = reader;
        this.pageRefs = pageRefs;
    }

    /** See {@link RemoteLog#prepare}. Reading the index and the manifest back shows that they are readable. */
    public RemoteLog.Prepared prepare(RemotePartition partition, UploadRound round, LocalBatches local)
            throws IOException {
        String directory = partition.directory();
        ManifestPointer base = round.base();
        // Deleting all uploaded records must work even if their manifest is damaged.
        boolean discardsAll = base != null && round.logStartOffset() >= base.endOffset();
        RemoteManifest previous =
                base == null ? initial(partition) : discardsAll ? empty(partition) : committed(partition, base);
        ManifestEditor editor = new ManifestEditor(reader, previous);
        editor.applyRetention(round);
        editor.copyInheritedPages(store, directory, round.generation());
        if (base == null && editor.damage().isPresent() && initial(partition).startOffset() > previous.startOffset()) {
            throw new IOException("the retention of the source topic has deleted a page during the restore");
        }
        if (base != null && editor.endOffset() < round.uploadEndOffset()) {
            DataObjectWriter writer = new DataObjectWriter(editor.endOffset(), round.objectBytes());
            writer.fill(local, round.uploadEndOffset());
            ObjectRef object = writer.upload(store, directory, round.generation());
            var unused = reader.index(object);
            editor.append(object);
            editor.spill(pageRefs, store, directory, round.generation());
        }
        String key = ObjectKeys.manifest(directory, round.generation());
        byte[] bytes = JsonFormat.encode(editor.build(partition.topic()));
        store.put(key, bytes, bytes.length);
        RemoteManifest written = reader.manifest(key);
        Optional<ObjectRef> first = written.objects().stream().findFirst();
        ManifestPointer pointer = new ManifestPointer(
                round.generation(),
                written.startOffset(),
                written.endOffset(),
                base == null ? previous.endOffset() : base.restoredEndOffset(),
                written.sizeBytes(),
                first.map(ObjectRef::sizeBytes).orElse(0L),
                first.map(ObjectRef::maxTimestampMillis).orElse(0L),
                key);
        List<String> garbage = Stream.concat(
                        Stream.ofNullable(base).map(ManifestPointer::key), editor.garbage().stream())
                .filter(unneeded -> unneeded.startsWith(directory))
                .toList();
        boolean leavesOrphans = editor.needsSweep() || (discardsAll && base != null && base.sizeBytes() > 0);
        return new RemoteLog.Prepared(pointer, garbage, round.sweep() || leavesOrphans, editor.damage());
    }

    private static RemoteManifest empty(RemotePartition partition) {
        return new RemoteManifest(partition.topic(), 0, 0, List.of());
    }

    private RemoteManifest initial(RemotePartition partition) throws IOException {
        String source = partition.sourceDirectory().orElse(null);
        if (source == null) {
            return empty(partition);
        }
        recordSource(partition.topicDirectory(), source);
        Optional<RemoteManifest> found =
                reader.latestManifest(ObjectKeys.partitionDirectory(source, partition.partition()));
        if (found.isEmpty() && store.directories(source).isEmpty()) {
            throw new IOException("cannot restore from " + store.urlOf(source)
                    + ", which does not exist. Check that all brokers use the same store");
        }
        return found.orElseGet(() -> empty(partition));
    }

    /**
     * Returns the manifest of a committed pointer. After a disaster recovery (decision 056), the pointer belongs to the
     * old cluster, whose lost leader may have replaced that manifest. Its successor describes the same records.
     */
    public RemoteManifest committed(RemotePartition partition, ManifestPointer pointer) throws IOException {
        try {
            return reader.manifest(pointer.key());
        } catch (DamagedObjectException e) {
            if (pointer.key().startsWith(partition.directory())) {
                throw e;
            }
            RemoteManifest successor = reader.latestManifest(ObjectKeys.directoryOfManifest(pointer.key()))
                    .filter(found -> found.endOffset() >= pointer.endOffset())
                    .orElseThrow(() -> e);
            ManifestEditor editor = new ManifestEditor(reader, successor);
            editor.endAt(pointer.endOffset());
            return editor.build(partition.topic());
        }
    }

    /** See {@link RemoteLog#collect}. */
    public UploadScheduler.Outcome collect(RemotePartition partition, RemoteLog.Prepared committed) throws IOException {
        for (String key : committed.garbage()) {
            store.delete(key);
        }
        if (committed.needsSweep() && !sweep(partition, committed)) {
            return UploadScheduler.Outcome.PARTLY_SWEPT;
        } else if (committed.damage().isPresent()) {
            throw committed.damage().get();
        }
        return UploadScheduler.Outcome.COMPLETE;
    }

    /** Deletes unreachable objects. Returns false if it has stopped at its limit. */
    private boolean sweep(RemotePartition partition, RemoteLog.Prepared committed) throws IOException {
        RemoteManifest manifest = reader.manifest(committed.pointer().key());
        AtomicInteger deleted = new AtomicInteger();
        try {
            store.forEachKey(partition.directory(), key -> {
                ObjectKeys.Name name =
                        ObjectKeys.parse(partition.directory(), key).orElse(null);
                if (name != null
                        && name.generation().compareTo(committed.pointer().generation()) < 0
                        && !isReachable(manifest, key, name)) {
                    store.delete(key);
                    if (deleted.incrementAndGet() == SWEEP_DELETIONS_MAX) {
                        throw new SweepLimitException();
                    }
                }
            });
            return true;
        } catch (SweepLimitException e) {
            return false;
        }
    }

    private boolean isReachable(RemoteManifest manifest, String key, ObjectKeys.Name name) throws IOException {
        return name.baseOffset().isPresent()
                && reader.pathTo(manifest, name.baseOffset().getAsLong()).stream()
                        .anyMatch(ref -> ref.key().equals(key));
    }

    /**
     * Deletes the objects of a cluster's deleted topics, except those from which a topic in the store was restored.
     *
     * @param isDeleted must be false for a topic that is newer than the caller's metadata
     */
    public void collectDeletedTopics(String clusterId, Predicate<ObjectKeys.Topic> isDeleted) throws IOException {
        List<String> deleted = topicDirectories(clusterId + "/", isDeleted);
        Map<String, String> copies = deleted.isEmpty() ? Map.of() : copiesBySource(clusterId);
        for (String directory : deleted) {
            String copy = copies.get(directory);
            if (copy == null) {
                store.forEachKey(directory, store::delete);
            } else {
                LOG.info(
                        "Keeping the objects of the deleted topic {}, because {} was restored from it",
                        store.urlOf(directory),
                        store.urlOf(copy));
            }
        }
    }

    /** Protects a source from {@link #collectDeletedTopics} for as long as the restored topic's directory exists. */
    void recordSource(String topicDirectory, String sourceDirectory) throws IOException {
        byte[] bytes = sourceDirectory.getBytes(StandardCharsets.UTF_8);
        store.put(ObjectKeys.source(topicDirectory), bytes, bytes.length);
    }

    /** Costs two requests for each topic of the other clusters. A cluster cannot restore its own topics. */
    private Map<String, String> copiesBySource(String ownClusterId) throws IOException {
        Map<String, String> copies = new HashMap<>();
        for (String cluster : store.directories("")) {
            if (cluster.equals(ownClusterId + "/") || !ObjectKeys.isClusterDirectory(cluster)) {
                continue;
            }
            for (String directory : topicDirectories(cluster, topic -> true)) {
                try {
                    byte[] source = store.get(ObjectKeys.source(directory), 0, KEY_BYTES_MAX);
                    copies.put(new String(source, StandardCharsets.UTF_8), directory);
                } catch (MissingObjectException e) {
                    // The topic was not restored.
                }
            }
        }
        return copies;
    }

    private List<String> topicDirectories(String cluster, Predicate<ObjectKeys.Topic> filter) throws IOException {
        List<String> found = new ArrayList<>();
        for (String named : store.directories(cluster)) {
            store.directories(named).stream()
                    .filter(directory ->
                            ObjectKeys.topicOf(directory).filter(filter).isPresent())
                    .forEach(found::add);
        }
        return found;
    }
}
