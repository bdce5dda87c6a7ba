package io.millrace.tiering;

import io.millrace.partition.producer.Generation;
import io.millrace.partition.replica.remote.DamagedObjectException;
import io.millrace.partition.replica.remote.UploadRound;
import io.millrace.store.ObjectStore;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;

/** The next manifest of a partition, while a round builds it. It reads and writes pages. Confined to one thread. */
final class ManifestEditor {
    private final RemoteReader reader;
    private final List<ObjectRef> refs;
    private final List<String> garbage = new ArrayList<>();
    private Optional<DamagedObjectException> damage = Optional.empty();
    private boolean needsSweep;
    private long startOffset;
    private long endOffset;

    ManifestEditor(RemoteReader reader, RemoteManifest base) {
        this.reader = reader;
        this.refs = new ArrayList<>(base.objects());
        this.startOffset = base.startOffset();
        this.endOffset = base.endOffset();
    }

    /** Removes the objects that precede the log start offset or have expired, oldest first. */
    void applyRetention(UploadRound round) throws IOException {
        startOffset = Math.max(startOffset, round.logStartOffset());
        endOffset = Math.max(endOffset, startOffset);
        while (!refs.isEmpty()) {
            ObjectRef first = refs.get(0);
            long bytesLeft = ObjectRef.sizeOf(refs) - first.sizeBytes() + round.localOnlyBytes();
            if (first.endOffset() <= startOffset
                    || round.retention().allowsDeleting(first.maxTimestampMillis(), bytesLeft, round.nowMillis())) {
                garbage.add(refs.remove(0).key());
                needsSweep |= first.level() > 0; // A page can cover any number of objects, so it is not expanded.
                startOffset = Math.max(startOffset, first.endOffset());
            } else if (first.level() > 0) {
                try {
                    expand(0);
                } catch (DamagedObjectException e) {
                    damage = Optional.of(e); // The page stays until all of its records have expired.
                    return;
                }
            } else {
                return;
            }
        }
    }

    /** Removes everything from an offset on, at which an object once ended. */
    void endAt(long offset) throws IOException {
        while (!refs.isEmpty() && refs.get(refs.size() - 1).endOffset() > offset) {
            ObjectRef last = refs.get(refs.size() - 1);
            if (last.level() > 0 && last.baseOffset() < offset) {
                expand(refs.size() - 1);
            } else {
                refs.remove(refs.size() - 1);
            }
        }
        startOffset = Math.min(startOffset, offset);
        endOffset = offset;
    }

    private void expand(int position) throws IOException {
        refs.addAll(position + 1, reader.children(refs.get(position)));
        garbage.add(refs.remove(position).key());
    }

    /** Copies the pages of other directories, because their owner deletes a page before all of its data objects. */
    void copyInheritedPages(ObjectStore store, String directory, Generation generation) throws IOException {
        copyPages(refs, store, directory, generation);
    }

    private void copyPages(List<ObjectRef> siblings, ObjectStore store, String directory, Generation generation)
            throws IOException {
        for (int i = 0; i < siblings.size(); i++) {
            ObjectRef ref = siblings.get(i);
            if (ref.level() > 0 && !ref.key().startsWith(directory)) {
                List<ObjectRef> children;
                try {
                    children = new ArrayList<>(reader.children(ref));
                } catch (DamagedObjectException e) {
                    damage = Optional.of(e);
                    continue;
                }
                copyPages(children, store, directory, generation);
                siblings.set(i, writePage(children, store, directory, generation));
            }
        }
    }

    void append(ObjectRef object) {
        refs.add(object);
        endOffset = object.endOffset();
    }

    /** Replaces the last references with a page while they fill one, as a counter carries. The first one stays. */
    void spill(int pageRefs, ObjectStore store, String directory, Generation generation) throws IOException {
        while (refs.size() > pageRefs) {
            List<ObjectRef> tail = refs.subList(refs.size() - pageRefs, refs.size());
            ObjectRef first = tail.get(0);
            if (tail.stream().anyMatch(ref -> ref.level() != first.level())) {
                return;
            }
            ObjectRef page = writePage(tail, store, directory, generation);
            tail.clear();
            refs.add(page);
        }
    }

    private ObjectRef writePage(List<ObjectRef> children, ObjectStore store, String directory, Generation generation)
            throws IOException {
        ObjectRef first = children.get(0);
        long end = children.get(children.size() - 1).endOffset();
        byte[] bytes = JsonFormat.encode(children);
        LongStream timestamps = children.stream().mapToLong(ObjectRef::maxTimestampMillis);
        ObjectRef page = new ObjectRef(
                ObjectKeys.range(directory, ObjectKeys.PAGES, first.baseOffset(), end, generation),
                first.level() + 1,
                first.baseOffset(),
                end,
                timestamps.max().orElseThrow(),
                ObjectRef.sizeOf(children),
                bytes.length,
                Block.checksum(bytes, 0, bytes.length));
        store.put(page.key(), bytes, bytes.length);
        var unused = reader.children(page); // verifies the upload
        return page;
    }

    /** Returns the failure of a page that could not be expanded or copied. The manifest still refers to that page. */
    Optional<DamagedObjectException> damage() {
        return damage;
    }

    long endOffset() {
        return endOffset;
    }

    List<String> garbage() {
        return garbage;
    }

    boolean needsSweep() {
        return needsSweep;
    }

    RemoteManifest build(RemoteManifest.Topic topic) {
        return new RemoteManifest(topic, startOffset, endOffset, refs);
    }
}
