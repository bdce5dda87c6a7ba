package io.millrace.tiering;

import io.millrace.objectstore.ObjectStore;
import io.millrace.partition.producer.Generation;
import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.remote.DamagedObjectException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * The reconstruction of a committed manifest from a partition's data objects, after it or one of its pages was damaged.
 *
 * <p>Data objects can overlap. Suppose that a round uploads the offsets 100 to 150 and fails before its commit, and the
 * next round uploads 100 to 180. A leader uploads from offset 100 only while the committed manifest ends there, so the
 * later object proves that the earlier one was not committed. Of the objects that cover an offset, the one with the
 * highest generation is therefore the right one.
 */
final class ManifestRebuilder {
    private static final Generation LAST = new Generation(Long.MAX_VALUE, Long.MAX_VALUE);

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
        return rebuild(store, partition.directory(), partition.topic(), pointer, own);
    }

    /**
     * Builds a manifest for a restore whose source has a corrupt latest manifest, or returns empty if the data objects
     * have a gap. The source cluster may be gone, so only the objects are known. The result therefore includes any
     * trimmed records that they still hold, and describes the topic with 0 partitions and no settings.
     */
    static Optional<RemoteManifest> salvage(ObjectStore store, String directory) throws IOException {
        String topic = directory.substring(0, directory.lastIndexOf('/', directory.length() - 2) + 1);
        String name = ObjectKeys.topicOf(topic).map(ObjectKeys.Topic::name).orElse("");
        return rebuild(store, directory, new RemoteManifest.Topic(name, 0, new TreeMap<>()), null, LAST);
    }

    private static Optional<RemoteManifest> rebuild(
            ObjectStore store,
            String directory,
            RemoteManifest.Topic topic,
            @Nullable ManifestPointer pointer,
            Generation own)
            throws IOException {
        List<Listed> objects = new ArrayList<>();
        List<String> pages = new ArrayList<>();
        AtomicBoolean isDeposed = new AtomicBoolean();
        store.forEachKey(
                directory,
                key -> ObjectKeys.parse(directory, key).ifPresent(name -> {
                    if (name.generation().compareTo(own) > 0) {
                        isDeposed.set(true);
                    } else if (key.startsWith(directory + ObjectKeys.PAGES)) {
                        pages.add(key);
                    } else if (name.baseOffset().isPresent()
                            && (pointer == null || name.generation().compareTo(pointer.generation()) <= 0)) {
                        objects.add(new Listed(key, name));
                    }
                }));
        if (isDeposed.get() || (pointer == null && objects.isEmpty())) {
            return Optional.empty();
        }
        objects.sort(Comparator.comparingLong(object -> object.name.baseOffset().getAsLong()));
        Map<String, ObjectRef> described = describedBy(store, pages);
        List<ObjectRef> refs = new ArrayList<>();
        long start = pointer == null ? objects.get(0).name.baseOffset().getAsLong() : pointer.startOffset();
        long end = pointer == null
                ? Collections.max(
                                objects,
                                Comparator.<Listed>comparingLong(object ->
                                                object.name.baseOffset().getAsLong())
                                        .thenComparing(object -> object.name.generation()))
                        .name
                        .endOffset()
                : pointer.endOffset();
        int at = 0;
        for (long offset = start; offset < end; ) {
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
        return Optional.of(new RemoteManifest(topic, start, end, refs));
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
