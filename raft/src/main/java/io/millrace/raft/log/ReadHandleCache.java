package io.millrace.raft.log;

import io.millrace.raft.log.segment.Segment;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A small LRU cache of open segment files for readers. They are separate from the writer's file because the JDK closes
 * a channel for all threads when one thread is interrupted during a read. The lock is never held during I/O. The key is
 * the {@link Segment} object, because the name of a deleted segment may be reused.
 */
final class ReadHandleCache {
    private static final int OPEN_MAX = 4;

    private final Storage storage;
    private final Map<Segment, Handle> handles = new LinkedHashMap<>(2, 0.75f, true);

    /** Guarded by the lock of {@link #handles}. */
    private boolean closed;

    ReadHandleCache(Storage storage) {
        this.storage = storage;
    }

    /** A reference-counted open file. It is closed once it is retired and its last reference is released. */
    static final class Handle {
        private final StorageFile file;
        private int references = 1;
        private boolean retired;

        private Handle(StorageFile file) {
            this.file = file;
        }

        StorageFile file() {
            return file;
        }
    }

    Handle acquire(Segment segment) throws IOException {
        synchronized (handles) {
            Handle open = handles.get(segment);
            if (open != null) {
                open.references++;
                return open;
            }
        }
        Handle opened = new Handle(storage.open(segment.fileName()));
        List<StorageFile> toClose = new ArrayList<>(1);
        synchronized (handles) {
            if (closed) {
                opened.retired = true;
                return opened;
            }
            // if another thread opened it concurrently, keep the newer handle
            Handle replaced = handles.put(segment, opened);
            if (replaced != null) {
                retire(replaced, toClose);
            }
            if (handles.size() > OPEN_MAX) {
                Segment eldest = handles.keySet().iterator().next();
                Handle evicted = handles.remove(eldest);
                if (evicted != null) {
                    retire(evicted, toClose);
                }
            }
        }
        closeAll(toClose);
        return opened;
    }

    void release(Handle handle) throws IOException {
        boolean close;
        synchronized (handles) {
            handle.references--;
            close = handle.retired && handle.references == 0;
        }
        if (close) {
            handle.file.close();
        }
    }

    /** Removes all files from the cache. Each is closed when its last reference is released. */
    void retireAll() throws IOException {
        List<StorageFile> toClose = new ArrayList<>();
        synchronized (handles) {
            handles.values().forEach(handle -> retire(handle, toClose));
            handles.clear();
        }
        closeAll(toClose);
    }

    /** Like {@link #retireAll}, and also for the files that reads in progress open later. */
    void close() throws IOException {
        synchronized (handles) {
            closed = true;
        }
        retireAll();
    }

    private static void retire(Handle handle, List<StorageFile> toClose) {
        handle.retired = true;
        if (handle.references == 0) {
            toClose.add(handle.file);
        }
    }

    private static void closeAll(List<StorageFile> files) throws IOException {
        for (StorageFile file : files) {
            file.close();
        }
    }

    boolean isEmpty() {
        synchronized (handles) {
            return handles.isEmpty();
        }
    }
}
