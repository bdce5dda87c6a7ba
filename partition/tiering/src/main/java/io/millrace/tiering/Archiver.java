package io.millrace.tiering;

import io.millrace.objectstore.MissingObjectException;
import io.millrace.objectstore.ObjectStore;
import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.remote.DamagedObjectException;
import io.millrace.partition.replica.remote.LocalBatches;
import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.partition.replica.remote.UploadRound;
import io.millrace.partition.replica.remote.UploadScheduler;
import io.millrace.raft.model.Invariant;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The writer of the remote logs in one store. All methods block. Thread-safe.
 *
 * <p>A partition's leader changes its remote log in rounds. {@link #prepare} writes new objects and a new manifest, the
 * leader commits a pointer to that manifest through Raft, and {@link #collect} deletes the objects that are no longer
 * needed. The key of each object contains the generation of the round that wrote it.
 *
 * <p>One rule makes deletion safe. A manifest refers only to objects of its own generation and to those of the
 * committed manifest that it was derived from. <b>An object that is older than a committed manifest, and is not
 * reachable from it, can therefore never become reachable.</b> Any broker may delete such an object at any later time,
 * even if it is no longer the leader.
 */
public final class Archiver {
    /** The number of references in a page. With 64, a million data objects need three levels of pages. */
    public static final int PAGE_REFS = 64;

    /**
     * The limit on deletions in one sweep. A partition uploads nothing during a sweep, so a large amount of garbage is
     * deleted over several rounds.
     */
    static final int SWEEP_DELETIONS_MAX = 256;

    private static final Logger LOG = LoggerFactory.getLogger(Archiver.class);
    private static final int KEY_BYTES_MAX = 1_024;

    /** The exception that stops a sweep at its limit, because a listing of the store has no other way to end early. */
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

    /**
     * Applies retention, uploads at most one data object, and writes the next manifest. It deletes nothing. See
     * {@link RemoteLog#prepare}.
     *
     * <p>The new index and the new manifest are read back from the store, so that the leader never commits a pointer to
     * metadata that cannot be read.
     */
    public RemoteLog.Prepared prepare(RemotePartition partition, UploadRound round, LocalBatches local)
            throws IOException {
        String directory = partition.directory();
        ManifestPointer base = round.base();
        // If all uploaded records are deleted, the round starts from an empty manifest without reading the old one.
        // An operator can therefore recover from a damaged manifest by deleting its records.
        boolean discardsAll = base != null && round.logStartOffset() >= base.endOffset();
        RemoteManifest previous =
                base == null ? initial(partition) : discardsAll ? empty(partition) : committed(partition, base);
        ManifestEditor editor = new ManifestEditor(reader, previous);
        editor.applyRetention(round);
        editor.copyInheritedPages(store, directory, round.generation());
        // A running source may have deleted a page since its manifest was read. That is not damage, so the round fails,
        // and the next one starts from the source's newer manifest.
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
        // Inherited objects are in another directory. They belong to another cluster, so this one never deletes them.
        List<String> garbage = Stream.concat(
                        Stream.ofNullable(base).map(ManifestPointer::key), editor.garbage().stream())
                .filter(unneeded -> unneeded.startsWith(directory))
                .toList();
        boolean leavesOrphans = editor.needsSweep() || (discardsAll && base != null && base.sizeBytes() > 0);
        checkInvariants(base, pointer, written, garbage);
        return new RemoteLog.Prepared(pointer, garbage, round.sweep() || leavesOrphans, editor.damage());
    }

    /** Fails the round before its commit, which would let replicas and the store delete records. */
    private static void checkInvariants(
            @Nullable ManifestPointer base, ManifestPointer next, RemoteManifest manifest, List<String> garbage) {
        Invariant.check(
                base == null || next.endOffset() >= base.endOffset(),
                "the manifest %s ends before the committed one",
                next.key());
        Set<String> deleted = Set.copyOf(garbage);
        Invariant.check(
                !deleted.contains(next.key())
                        && manifest.objects().stream().map(ObjectRef::key).noneMatch(deleted::contains),
                "the manifest %s needs an object that its round would delete",
                next.key());
    }

    private static RemoteManifest empty(RemotePartition partition) {
        return new RemoteManifest(partition.topic(), 0, 0, List.of());
    }

    /**
     * Returns the manifest from which a new remote log starts. For a restored topic, this is the latest manifest of the
     * source partition. Otherwise it is empty.
     */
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
     * Returns the manifest that a committed pointer refers to.
     *
     * <p>After a disaster recovery (decision 056), the pointer can name a manifest in the old cluster's directory. The
     * old leader may have replaced and deleted that manifest before it was lost. This method then uses the latest
     * manifest in that directory, which describes the same records, and cuts it off at the pointer's end offset.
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

    /**
     * Deletes the objects that a committed manifest no longer needs. See {@link RemoteLog#collect}. If the round found
     * a damaged page, this method throws only after the deletions, so that the damage is reported without blocking
     * them.
     */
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

    /**
     * Lists the partition's directory, and deletes the objects that are older than the committed manifest and are not
     * reachable from it. Failed rounds and expired pages leave such objects behind.
     *
     * @return false if it has stopped at {@link #SWEEP_DELETIONS_MAX}, so that another sweep is needed
     */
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

    /**
     * Returns whether the manifest refers to an object, directly or through pages. The key contains the object's base
     * offset, so only the path to that offset needs to be read. An older manifest is never reachable.
     */
    private boolean isReachable(RemoteManifest manifest, String key, ObjectKeys.Name name) throws IOException {
        return name.baseOffset().isPresent()
                && reader.pathTo(manifest, name.baseOffset().getAsLong()).stream()
                        .anyMatch(ref -> ref.key().equals(key));
    }

    /**
     * Deletes the objects of a cluster's deleted topics. It keeps those of a topic from which another topic in the
     * store was restored, because a restore does not copy the records.
     *
     * @param isDeleted must return false for a topic that is newer than the caller's metadata. Such a topic is missing
     *     from that metadata, but has not been deleted.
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

    /**
     * Writes the object that names the source of a restored topic. {@link #collectDeletedTopics} keeps the source's
     * objects for as long as this object exists.
     */
    void recordSource(String topicDirectory, String sourceDirectory) throws IOException {
        byte[] bytes = sourceDirectory.getBytes(StandardCharsets.UTF_8);
        store.put(ObjectKeys.source(topicDirectory), bytes, bytes.length);
    }

    /**
     * Maps the directory of each source topic to the directory of one topic that was restored from it. This costs two
     * requests for each topic of the other clusters. The caller's own cluster is skipped, because a cluster cannot
     * restore its own topics.
     */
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
