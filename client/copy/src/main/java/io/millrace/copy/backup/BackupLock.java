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
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The lock that admits one writer to a backup. Not thread-safe.
 *
 * <p>A directory has a file lock, which ends with its process. A bucket has leases, which need no conditional writes.
 * A writer puts an object that is named after its expiry time, and then lists all leases. Of two writers, at least one
 * therefore sees the other. Clock skew and the delay of one request must together stay below 14 minutes.
 */
final class BackupLock {
    static final long LEASE_MILLIS = TimeUnit.MINUTES.toMillis(15);
    private static final long RENEWAL_MILLIS = TimeUnit.MINUTES.toMillis(1);
    private static final Pattern LEASE = Pattern.compile("locks/(\\d{1,18})-(.+)");

    private final ObjectStore store;
    private final LongSupplier nowMillis;
    private final String owner = UUID.randomUUID().toString();
    private @Nullable String lease;
    private long renewedMillis;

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

    Closeable acquireLease() throws IOException {
        // Check for a holder before writing a lease. If the holder saw even a short-lived one, its renewal would fail.
        listLeases();
        putLease();
        return () -> {
            store.delete(Objects.requireNonNull(lease));
            lease = null;
        };
    }

    /** Extends the lease if there is one, and throws if it was lost. The holder calls this before each request. */
    void renew() throws IOException {
        while (lease != null && nowMillis.getAsLong() - renewedMillis >= RENEWAL_MILLIS) {
            putLease();
        }
    }

    private void putLease() throws IOException {
        long now = nowMillis.getAsLong();
        String next = "locks/" + (now + LEASE_MILLIS) + "-" + owner;
        try {
            store.put(next, new byte[0], 0);
            List<String> obsolete = listLeases();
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

    /** Returns this writer's leases and the expired ones. It throws if there is any other. */
    private List<String> listLeases() throws IOException {
        List<String> keys = new ArrayList<>();
        store.forEachKey("locks/", key -> {
            Matcher name = LEASE.matcher(key);
            if (name.matches()) {
                long expiry = Long.parseLong(name.group(1));
                if (!name.group(2).equals(owner) && expiry > nowMillis.getAsLong()) {
                    throw busy(". If it was killed, wait until " + Instant.ofEpochMilli(expiry) + ", or delete "
                            + store.urlOf(key));
                }
                keys.add(key);
            }
        });
        return keys;
    }

    private CopyException busy(String advice) {
        return new CopyException(
                "another `millrace backup` command is writing to " + store.urlOf("") + "; wait until it ends" + advice);
    }
}
