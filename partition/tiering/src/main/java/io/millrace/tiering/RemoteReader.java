package io.millrace.tiering;

import io.millrace.objectstore.ObjectStore;
import io.millrace.partition.producer.Generation;
import io.millrace.partition.replica.fetch.CommittedBatches;
import io.millrace.partition.replica.remote.DamagedObjectException;
import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The reader of the remote logs in one store. It needs no broker. All methods block, and throw
 * {@link DamagedObjectException} if an object is missing or corrupt. Thread-safe.
 */
public final class RemoteReader {
    private static final int LISTING_ATTEMPTS_MAX = 5;

    private final ObjectStore store;
    private final ObjectCache<RemoteManifest> manifests;
    private final ObjectCache<List<ObjectRef>> pages;
    private final ObjectCache<List<Block>> indexes;
    private final ObjectCache<byte[]> blocks;

    /** @param cacheBytes the memory of all caches */
    public RemoteReader(ObjectStore store, long cacheBytes) {
        this.store = store;
        this.manifests = new ObjectCache<>(store, cacheBytes / 16);
        this.pages = new ObjectCache<>(store, cacheBytes / 32);
        this.indexes = new ObjectCache<>(store, cacheBytes / 32);
        this.blocks = new ObjectCache<>(store, cacheBytes / 8 * 7);
    }

    public RemoteManifest manifest(String key) throws IOException {
        return manifests.get(
                new ObjectCache.Part(key, 0, JsonFormat.BYTES_MAX, OptionalInt.empty()),
                bytes -> JsonFormat.decode(bytes, RemoteManifest.class));
    }

    /**
     * Returns the manifest with the highest generation in a partition's directory, or empty if the partition has
     * written nothing. The manifest may be uncommitted. It is still safe to read, because it was derived from a
     * committed one and describes only committed records.
     */
    public Optional<RemoteManifest> latestManifest(String directory) throws IOException {
        for (int attempt = 1; ; attempt++) {
            try {
                return findLatestManifest(directory);
            } catch (DamagedObjectException e) {
                // A running leader may have replaced and deleted the manifest after the listing, so list again.
                if (attempt == LISTING_ATTEMPTS_MAX) {
                    throw e;
                }
            }
        }
    }

    /**
     * Like {@link #latestManifest}, but rebuilds a corrupt manifest from the data objects. The caller can recognize
     * such a result by its partition count of 0. A missing manifest stays an error, because the topic may be partly
     * deleted.
     */
    public Optional<RemoteManifest> latestOrSalvagedManifest(String directory) throws IOException {
        try {
            return latestManifest(directory);
        } catch (DamagedObjectException e) {
            if (e.problem().equals("is missing")) {
                throw e;
            }
            return Optional.of(ManifestRebuilder.salvage(store, directory).orElseThrow(() -> e));
        }
    }

    private Optional<RemoteManifest> findLatestManifest(String directory) throws IOException {
        TreeSet<Generation> latest = new TreeSet<>();
        store.forEachKey(
                directory + ObjectKeys.MANIFESTS,
                key -> ObjectKeys.parse(directory, key).ifPresent(name -> {
                    latest.add(name.generation());
                    latest.headSet(latest.last()).clear();
                }));
        if (latest.isEmpty()) {
            // A partition writes a manifest before its first data object. If a data object exists, the partition is
            // therefore not new, but has lost its manifest.
            store.forEachKey(directory + ObjectKeys.DATA, key -> {
                throw new DamagedObjectException(store.urlOf(directory + ObjectKeys.MANIFESTS + "*"), "is missing");
            });
            return Optional.empty();
        }
        return Optional.of(manifest(ObjectKeys.manifest(directory, latest.last())));
    }

    /**
     * Reads batches from one block, starting with the first that ends after {@code offset}. The offset must be in the
     * manifest's range. The first batch is returned even if it is larger than {@code maxBytes}.
     */
    public RemoteLog.Batches read(RemoteManifest manifest, long offset, int maxBytes) throws IOException {
        Location at = locate(manifest, offset);
        RemoteLog.Batches stored = at.block().slice(download(at), offset, maxBytes);
        return new RemoteLog.Batches(
                CommittedBatches.without(stored.slice(), manifest.discarded()), stored.isAborted());
    }

    /** A block, and the key of its object. */
    record Location(String key, Block block) {
        ObjectCache.Part part() {
            return new ObjectCache.Part(key, block.position(), block.sizeBytes(), OptionalInt.of(block.checksum()));
        }
    }

    Location locate(RemoteManifest manifest, long offset) throws IOException {
        List<ObjectRef> path = pathTo(manifest, offset);
        if (path.isEmpty()) {
            throw new IOException("offset " + offset + " is outside the remote log, which has the offsets from "
                    + manifest.startOffset() + " up to " + manifest.endOffset());
        }
        ObjectRef object = path.get(path.size() - 1);
        return new Location(
                object.key(),
                index(object).stream()
                        .filter(block -> block.endOffset() > offset)
                        .findFirst()
                        .orElseThrow());
    }

    private byte[] download(Location at) throws IOException {
        return blocks.get(at.part(), bytes -> bytes);
    }

    /** Downloads adjacent blocks of one object into the cache. It ignores errors of the store. */
    void prefetch(List<Location> adjacent) {
        blocks.prefetch(adjacent.stream().map(Location::part).toList(), bytes -> bytes);
    }

    /** Returns the pages and then the data object that cover an offset, or an empty list if none does. */
    List<ObjectRef> pathTo(RemoteManifest manifest, long offset) throws IOException {
        List<ObjectRef> path = new ArrayList<>();
        for (ObjectRef ref = covering(manifest.objects(), offset);
                ref != null;
                ref = ref.level() == 0 ? null : covering(children(ref), offset)) {
            path.add(ref);
        }
        return path;
    }

    private static @Nullable ObjectRef covering(List<ObjectRef> refs, long offset) {
        for (ObjectRef ref : refs) {
            if (ref.baseOffset() <= offset && offset < ref.endOffset()) {
                return ref;
            }
        }
        return null;
    }

    /**
     * Finds the first record whose timestamp is at least {@code millis}, among the offsets from {@code fromOffset}
     * (inclusive) to {@code toOffset} (exclusive).
     */
    public Optional<OffsetAndTimestamp> findTimestamp(List<ObjectRef> refs, long millis, long fromOffset, long toOffset)
            throws IOException {
        for (ObjectRef ref : refs) {
            if (ref.maxTimestampMillis() >= millis && ref.endOffset() > fromOffset && ref.baseOffset() < toOffset) {
                Optional<OffsetAndTimestamp> found = ref.level() == 0
                        ? findInObject(ref, millis, fromOffset)
                        : findTimestamp(children(ref), millis, fromOffset, toOffset);
                if (found.isPresent()) {
                    return found.filter(at -> at.offset() < toOffset);
                }
            }
        }
        return Optional.empty();
    }

    private Optional<OffsetAndTimestamp> findInObject(ObjectRef object, long millis, long fromOffset)
            throws IOException {
        for (Block block : index(object)) {
            if (block.maxTimestampMillis() >= millis && block.endOffset() > fromOffset) {
                byte[] bytes = download(new Location(object.key(), block));
                for (RecordBatch batch : RecordBatches.iterate(Bytes.wrap(bytes, 0, block.batchBytes()))) {
                    Optional<OffsetAndTimestamp> found = OffsetAndTimestamp.firstIn(batch, millis, fromOffset);
                    if (found.isPresent()) {
                        return found;
                    }
                }
            }
        }
        return Optional.empty();
    }

    List<ObjectRef> children(ObjectRef page) throws IOException {
        return pages.get(
                new ObjectCache.Part(page.key(), 0, page.indexBytes(), OptionalInt.of(page.checksum())), bytes -> {
                    List<ObjectRef> children = List.of(JsonFormat.decode(bytes, ObjectRef[].class));
                    ObjectRef.checkCover(children, page.baseOffset(), page.endOffset());
                    if (children.stream().anyMatch(child -> child.level() != page.level() - 1)) {
                        throw new IllegalArgumentException("a reference has the wrong level");
                    }
                    return children;
                });
    }

    List<Block> index(ObjectRef object) throws IOException {
        return indexes.get(
                new ObjectCache.Part(
                        object.key(),
                        object.sizeBytes() - object.indexBytes(),
                        object.indexBytes(),
                        OptionalInt.of(object.checksum())),
                bytes -> Block.parseIndex(bytes, object));
    }
}
