package io.millrace.common.dispatch;

import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The order in which the tasks of several tenants get a fixed number of threads. Pure, and not thread-safe. Callers
 * bound the number of tasks.
 *
 * <p>The tenant that has recently used the least time goes first (Goyal et al., "Start-time Fair Queueing", SIGCOMM
 * 1996). A running task cannot be interrupted, so a tenant gets a thread only while it holds fewer than remain free.
 * One tenant therefore uses at most half of the threads.
 */
public final class FairQueue<T> {

    /** An idle tenant is remembered, because one that sends a request at a time is idle after each of them. */
    private static final int IDLE_TENANTS_MAX = 10_000;

    /** A task that holds a thread until it is passed to {@link #finish}. */
    public record Started<T>(Tenant tenant, T task) {}

    private final class Account {
        final Tenant tenant;
        final long id = ++lastId;
        final ArrayDeque<T> tasks = new ArrayDeque<>(1);
        long virtualNanos;
        int running;

        Account(Tenant tenant, long virtualNanos) {
            this.tenant = tenant;
            this.virtualNanos = virtualNanos;
        }
    }

    private final Map<Tenant, Account> active = new HashMap<>();
    private final Map<Tenant, Long> idleVirtualNanos = new LinkedHashMap<>();
    private final NavigableSet<Account> waiting =
            new TreeSet<>(Comparator.<Account>comparingLong(account -> account.virtualNanos)
                    .thenComparingLong(account -> account.id));

    private int freeThreads;
    private long virtualNanos;
    private long lastId;

    public FairQueue(int threads) {
        this.freeThreads = threads;
    }

    /** Adds a task behind the other tasks of its tenant. */
    public void add(Tenant tenant, T task) {
        Account account = active.computeIfAbsent(
                tenant, key -> new Account(key, Objects.requireNonNullElse(idleVirtualNanos.remove(key), 0L)));
        if (account.tasks.isEmpty()) {
            account.virtualNanos = Math.max(account.virtualNanos, virtualNanos);
            waiting.add(account);
        }
        account.tasks.add(task);
    }

    /** Returns the next task, or null if none may start now. */
    public @Nullable Started<T> start() {
        for (Iterator<Account> accounts = waiting.iterator(); freeThreads > 0 && accounts.hasNext(); ) {
            Account account = accounts.next();
            if (account.running < freeThreads) {
                account.running++;
                freeThreads--;
                virtualNanos = Math.max(virtualNanos, account.virtualNanos);
                if (account.tasks.size() == 1) {
                    accounts.remove();
                }
                return new Started<>(account.tenant, account.tasks.remove());
            }
        }
        return null;
    }

    /** Frees a task's thread, and charges its tenant. */
    public void finish(Started<T> task, long elapsedNanos) {
        Account account = Objects.requireNonNull(active.get(task.tenant()));
        waiting.remove(account);
        account.virtualNanos = Math.max(account.virtualNanos, virtualNanos) + Math.max(1, elapsedNanos);
        account.running--;
        freeThreads++;
        if (!account.tasks.isEmpty()) {
            waiting.add(account);
        } else if (account.running == 0) {
            active.remove(account.tenant);
            idleVirtualNanos.put(account.tenant, account.virtualNanos);
            forgetIdleTenants();
        }
    }

    /** Once the virtual time has caught up with an idle tenant, that tenant is treated like a new one anyway. */
    private void forgetIdleTenants() {
        Iterator<Long> oldest = idleVirtualNanos.values().iterator();
        while (oldest.hasNext() && (oldest.next() <= virtualNanos || idleVirtualNanos.size() > IDLE_TENANTS_MAX)) {
            oldest.remove();
        }
    }

    /** Returns the number of idle tenants that are remembered. */
    int idleTenants() {
        return idleVirtualNanos.size();
    }
}
