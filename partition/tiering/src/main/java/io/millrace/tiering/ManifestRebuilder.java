package io.millrace.tiering;

import io.millrace.objectstore.ObjectStore;
import io.millrace.partition.producer.Generation;
import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.remote.DamagedObjectException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The reconstruction of a committed manifest from a partition's data objects, after it or one of its pages was damaged.
 *
 * <p>Failed rounds leave objects that overlap the right ones. A leader uploads from an offset only while the committed
 * manifest ends there, so of the objects that cover an offset, the one with the highest generation is the right one.
 */
final class ManifestRebuilder {
    private record Listed(String key, ObjectKeys.Name name) {}

    private ManifestRebuilder() {}

    /**
     * Returns the manifest without pages, or empty if an object is missing or a later leader has written. It downloads
     * the data objects that no intact page describes. Blocks.
     *
     * @param own the generation of the caller's round
     */
    static Optional<RemoteManifest> rebuild(
            ObjectStore store, RemotePartition partition, ManifestPointer pointer, Generation own) throws IOException {
        String directory = partition.directory();
        List<Listed> objects = new ArrayList<>();
        List<String> pages = new ArrayList<>();
        AtomicBoolean isDeposed = new AtomicBoolean();
        store.forEachKey(directory, key -> ObjectKeys.parse(directory, key).ifPresent(name -> {
            if (name.generation().compareTo(own) > 0) {
                isDeposed.set(true);
            } else if (key.startsWith(directory + ObjectKeys.PAGES)) {
                pages.add(key);
            } else if (name.baseOffset().isPresent() && name.generation().compareTo(pointer.generation()) <= 0) {
                objects.add(new Listed(key, name));
            }
        }));
        if (isDeposed.get()) {
            return Optional.empty();
        }
        objects.sort(Comparator.comparingLong(object -> object.name.baseOffset().getAsLong()));
        Map<String, ObjectRef> described = describedBy(store, pages);
        List<ObjectRef> refs = new ArrayList<>();
        int at = 0;
        for (long offset = pointer.startOffset(); offset < pointer.endOffset(); ) {
            Listed best = null;
            for (; at < objects.size() && objects.get(at).name.baseOffset().getAsLong() <= offset; at++) {
                Listed next = objects.get(at);
                if (next.name.endOffset() > offset
                        && (best == null || next.name.generation().compareTo(best.name.generation()) > 0)) {
                    best = next;
                }
            }
            if (best == null) {
                return Optional.empty();
            }
            refs.add(described.containsKey(best.key) ? described.get(best.key) : describe(store, best));
            offset = best.name.endOffset();
        }
        return Optional.of(new RemoteManifest(partition.topic(), pointer.startOffset(), pointer.endOffset(), refs));
    }

    private static Map<String, ObjectRef> describedBy(ObjectStore store, List<String> pages) throws IOException {
        Map<String, ObjectRef> described = new HashMap<>();
        for (String page : pages) {
            try {
                for (ObjectRef ref : JsonFormat.decode(store.get(page, 0, JsonFormat.BYTES_MAX), ObjectRef[].class)) {
                    described.put(ref.key(), ref);
                }
            } catch (IllegalArgumentException damaged) {
                // Its objects are downloaded instead.
            }
        }
        return described;
    }

    private static ObjectRef describe(ObjectStore store, Listed object) throws IOException {
        try {
            return Block.describe(
                    object.key,
                    object.name.baseOffset().getAsLong(),
                    object.name.endOffset(),
                    store.get(object.key, 0, Integer.MAX_VALUE));
        } catch (IllegalArgumentException e) {
            throw new DamagedObjectException(store.urlOf(object.key), "is corrupt: " + e.getMessage());
        }
    }
}
