package io.millrace.copy.backup;

import io.millrace.copy.CopyException;
import io.millrace.objectstore.ObjectStore;
import io.millrace.protocol.PlatformFiles;
import java.io.Closeable;
import java.io.IOException;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The lock that admits one writer to a backup. Only {@link #abort} may be called by another thread than the writer's.
 *
 * <p>A directory has a file lock, which ends with its process. A bucket has leases, which need no conditional writes.
 * A writer puts an object that is named after its expiry time, and then lists all leases. Of two writers, at least one
 * therefore sees the other. Clock skew and the delay of one request must together stay below 14 minutes.
 *
 * <p>The write of a lease can arrive after the writer has ended. A writer therefore ends with a release marker, which
 * cancels all its leases and expires with the last of them. Later writers delete cancelled and expired objects.
 */
final class BackupLock {
    static final long LEASE_MILLIS = TimeUnit.MINUTES.toMillis(15);
    private static final long RENEWAL_MILLIS = TimeUnit.MINUTES.toMillis(1);
    private static final String RELEASED = ".released";
    private static final Pattern KEY = Pattern.compile("locks/(\\d{1,18})-([^.]+)(\\.released)?");

    /** A lease or a release marker. */
    private record LockObject(String key, long expiryMillis, String owner, boolean isMarker) {}

    private final ObjectStore store;
    private final LongSupplier nowMillis;

    /** The id of the current acquisition, or null if there is none. */
    private @Nullable String owner;

    private @Nullable String lease;
    private long renewedMillis;

    /** The latest expiry of the leases that were sent, whether or not their writes succeeded. */
    private long expiryMillisMax;

    private volatile boolean aborted;

    BackupLock(ObjectStore store, LongSupplier nowMillis) {
        this.store = store;
        this.nowMillis = nowMillis;
    }

    Closeable acquire() throws IOException {
        String url = store.urlOf("lock");
        return url.startsWith("file:") ? lockFile(Path.of(URI.create(url))) : acquireLease();
    }

    private Closeable lockFile(Path path) throws IOException {
        FileChannel channel = FileChannel.open(
                path,
                Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE),
                PlatformFiles.permissions(path, "rw-------"));
        if (PlatformFiles.tryLock(channel)) {
            return channel;
        }
        channel.close();
        throw busy("");
    }

    synchronized Closeable acquireLease() throws IOException {
        checkNotAborted();
        // Check for a holder before writing a lease. If the holder saw even a short-lived one, its renewal would fail.
        listObsolete();
        owner = UUID.randomUUID().toString();
        Closeable release = this::release;
        try {
            putLease();
        } catch (IOException | CopyException e) {
            try (release) {
                throw e;
            }
        }
        return release;
    }

    /** Extends the lease if there is one, and throws if it was lost. The holder calls this before each request. */
    synchronized void renew() throws IOException {
        checkNotAborted();
        while (lease != null && nowMillis.getAsLong() - renewedMillis >= RENEWAL_MILLIS) {
            putLease();
        }
    }

    /**
     * Releases the lease while its holder is still running. The holder can then finish at most one request, which is
     * as harmless as any other late request.
     */
    void abort() throws IOException {
        aborted = true;
        release();
    }

    private void checkNotAborted() {
        if (aborted) {
            throw new CopyException("interrupted while writing to " + store.urlOf(""));
        }
    }

    private synchronized void release() throws IOException {
        if (owner == null) {
            return;
        }
        String marker = keyOf(expiryMillisMax) + RELEASED;
        String held = lease;
        owner = null;
        lease = null;
        try {
            store.put(marker, new byte[0], 0);
        } finally {
            if (held != null) {
                store.delete(held);
            }
        }
    }

    private String keyOf(long expiryMillis) {
        return "locks/" + expiryMillis + "-" + owner;
    }

    private void putLease() throws IOException {
        long now = nowMillis.getAsLong();
        String next = keyOf(now + LEASE_MILLIS);
        expiryMillisMax = Math.max(expiryMillisMax, now + LEASE_MILLIS);
        try {
            store.put(next, new byte[0], 0);
            List<String> obsolete = listObsolete();
            if (lease != null && !obsolete.contains(lease)) {
                throw new CopyException("the lock " + store.urlOf(lease) + " has been removed; repeat the command");
            }
            obsolete.remove(next);
            for (String key : obsolete) {
                store.delete(key);
            }
        } catch (IOException | CopyException e) {
            store.delete(next);
            throw e;
        }
        lease = next;
        renewedMillis = now;
    }

    /** Returns this writer's leases, the cancelled ones, and all that has expired. It throws at any other lease. */
    private List<String> listObsolete() throws IOException {
        List<LockObject> objects = new ArrayList<>();
        store.forEachKey("locks/", key -> {
            Matcher name = KEY.matcher(key);
            if (name.matches()) {
                objects.add(new LockObject(key, Long.parseLong(name.group(1)), name.group(2), name.group(3) != null));
            }
        });
        Set<String> released = objects.stream()
                .filter(LockObject::isMarker)
                .map(LockObject::owner)
                .collect(Collectors.toSet());
        List<String> obsolete = new ArrayList<>();
        for (LockObject object : objects) {
            boolean hasExpired = object.expiryMillis() <= nowMillis.getAsLong();
            if (object.isMarker() && !hasExpired) {
                continue;
            }
            if (!hasExpired && !object.owner().equals(owner) && !released.contains(object.owner())) {
                throw busy(". If it was killed, wait until " + Instant.ofEpochMilli(object.expiryMillis())
                        + ", or delete " + store.urlOf(object.key()));
            }
            obsolete.add(object.key());
        }
        return obsolete;
    }

    private CopyException busy(String advice) {
        return new CopyException(
                "another `millrace backup` command is writing to " + store.urlOf("") + "; wait until it ends" + advice);
    }
}
