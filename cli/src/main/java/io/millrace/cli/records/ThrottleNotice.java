package io.millrace.cli.records;

import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.ThrottleTime;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A warning, printed at most once, that a quota slows the command down. */
final class ThrottleNotice implements AutoCloseable {
    private static final long CHECK_MILLIS = 500;

    private final Console console;
    private final MillraceClient client;
    private boolean done;

    private ThrottleNotice(Console console, MillraceClient client) {
        this.console = console;
        this.client = client;
    }

    /** Watches the client in the background, because a throttled command may be blocked for a long time. */
    static ThrottleNotice watch(Console console, MillraceClient client) {
        ThrottleNotice notice = new ThrottleNotice(console, client);
        notice.poll();
        return notice;
    }

    private synchronized void poll() {
        check();
        if (!done) {
            CompletableFuture.delayedExecutor(CHECK_MILLIS, TimeUnit.MILLISECONDS)
                    .execute(this::poll);
        }
    }

    private void check() {
        ThrottleTime time = client.throttleTime();
        if (!done && !time.produce().plus(time.fetch()).isZero()) {
            done = true;
            console.warn(List.of("throttled by the " + (time.produce().isZero() ? "fetch" : "produce")
                    + " quota of this user; see 'millrace quota list'"));
        }
    }

    @Override
    public synchronized void close() {
        check();
        done = true;
    }
}
