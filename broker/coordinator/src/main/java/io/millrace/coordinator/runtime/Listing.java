package io.millrace.coordinator.runtime;

import io.millrace.common.dispatch.Tenant;
import io.millrace.common.memory.MemoryPool;
import io.millrace.errors.RequestError;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * The in-flight memory of a list that a broker collects from the pages of coordinators. Coordinators can hold millions
 * of items, and a list of them takes more heap than they do. Thread-safe.
 */
public final class Listing {
    /** An item in the list and in the response, without its name. */
    private static final int ITEM_BYTES = 300;

    private static final int NAME_COPIES = 2;

    private final MemoryPool.Kind kind;
    private final Tenant tenant = Tenant.current();
    private long bytes;
    private boolean hasEnded;

    private Listing(MemoryPool inFlight) {
        this.kind = inFlight.kind("coordinator_list_bytes");
    }

    /** Collects a list for the current tenant, and releases its memory when the stage completes. */
    public static <T> CompletionStage<T> collect(MemoryPool inFlight, Function<Listing, CompletionStage<T>> collector) {
        Listing listing = new Listing(inFlight);
        return collector.apply(listing).whenComplete((result, thrown) -> listing.end());
    }

    /**
     * Counts an item.
     *
     * @throws io.millrace.errors.ApiException OVERLOADED if it does not fit into the tenant's share
     */
    public synchronized void add(String name) {
        if (hasEnded || !kind.tryAdd(tenant.name(), bytesOf(name))) {
            throw RequestError.Overloaded.ofMemory(kind, tenant.name()).asException();
        }
        bytes += bytesOf(name);
    }

    /** Like {@link #add}, but the only list in progress may exceed the share. A backup needs the list of all groups. */
    public synchronized void addEvenIfTooLong(String name) {
        if (hasEnded || kind.used() > bytes) {
            add(name);
        } else {
            kind.add(tenant.name(), bytesOf(name));
            bytes += bytesOf(name);
        }
    }

    private static long bytesOf(String name) {
        return ITEM_BYTES + (long) NAME_COPIES * name.length();
    }

    private synchronized void end() {
        hasEnded = true;
        kind.add(tenant.name(), -bytes);
    }
}
