package io.millrace.common.dispatch;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.Executor;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The key by which a {@link FairExecutor} schedules work, usually the name of a principal
 * (docs/dev/requests.md#fair-scheduling).
 *
 * <p>Each thread has a current tenant, like gRPC's {@code Context}. A task inherits the tenant of the code that submits
 * it. The tenant affects only scheduling. Never derive an identity from it.
 *
 * @param meter if present, receives the nanoseconds of each finished task, and must not throw. It does not
 *     count for equality.
 */
public record Tenant(String name, @Nullable LongConsumer meter) implements Comparable<Tenant> {

    /** The tenant of all work that no client has caused. */
    public static final Tenant BROKER = new Tenant("broker");

    private static final ThreadLocal<Tenant> CURRENT = ThreadLocal.withInitial(() -> BROKER);

    /** Valid in an actor's name, but escaped by {@link URLEncoder}. */
    private static final char NAME_END = '~';

    public Tenant(String name) {
        this(name, null);
    }

    public static Tenant current() {
        return CURRENT.get();
    }

    /** Runs a task on this thread, with this as the current tenant. */
    public void run(Runnable task) {
        var _ = call(() -> {
            task.run();
            return true;
        });
    }

    /** Like {@link #run}, with a result. */
    public <T> T call(Supplier<T> task) {
        Tenant previous = CURRENT.get();
        CURRENT.set(this);
        try {
            return task.get();
        } finally {
            CURRENT.set(previous);
        }
    }

    /** Returns a view of an executor that submits every task as this tenant, from whichever thread. */
    public Executor on(Executor executor) {
        return task -> run(() -> executor.execute(task));
    }

    /** Returns the start of the names of the actors that this tenant pays for. */
    public String actorNamePrefix() {
        return URLEncoder.encode(name, StandardCharsets.UTF_8) + NAME_END;
    }

    static Tenant ofActor(String actorName) {
        int end = actorName.indexOf(NAME_END);
        return end < 0 ? BROKER : new Tenant(URLDecoder.decode(actorName.substring(0, end), StandardCharsets.UTF_8));
    }

    @Override
    public int compareTo(Tenant other) {
        return name.compareTo(other.name);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Tenant tenant && name.equals(tenant.name);
    }

    @Override
    public int hashCode() {
        return name.hashCode();
    }
}
