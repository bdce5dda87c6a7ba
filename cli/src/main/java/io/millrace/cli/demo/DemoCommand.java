package io.millrace.cli.demo;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.ConnectionOptions.DurationConverter;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ShutdownHooks;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import java.time.Duration;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The {@code millrace demo} command. It runs each service of the {@link Shop} on its own thread. */
@Command(
        name = "demo",
        mixinStandardHelpOptions = true,
        description = "Run an order-processing workload. Its topics, groups and route are named demo-*.")
public final class DemoCommand extends ClientCommand {
    private static final int RATE_MAX = 1_000;
    private static final Duration RESTART_BACKOFF = Duration.ofSeconds(5);
    private static final Duration SHUTDOWN_TIMEOUT = Duration.ofSeconds(5);

    @Option(names = "--rate", paramLabel = "N", description = "Average orders per second, up to 1000. Default: 20.")
    private int rate = 20;

    @Option(
            names = "--duration",
            paramLabel = "TIME",
            converter = DurationConverter.class,
            description = "How long to run, for example 30s or 2h. Default: until stopped.")
    private Duration duration = Duration.ofMillis(Long.MAX_VALUE);

    public DemoCommand(Console console) {
        super(console);
    }

    @Override
    protected void validate() {
        if (rate < 1 || rate > RATE_MAX) {
            throw usageError("--rate is " + rate + ", but must be 1 to " + RATE_MAX);
        }
    }

    @Override
    protected void run(MillraceClient client) {
        Shop shop = new Shop(client, rate);
        shop.createResources();
        // The quickstart waits for this line.
        console.err().println("the demo is running: about " + rate + " orders per second to " + Shop.ORDERS);
        ExecutorService threads = Executors.newFixedThreadPool(shop.services().size());
        try {
            ShutdownHooks.run(() -> stop(shop, threads), () -> runServices(shop, threads));
        } finally {
            stop(shop, threads);
        }
    }

    /** Returns after the duration or an interrupt. */
    private void runServices(Shop shop, ExecutorService threads) {
        var services = new ExecutorCompletionService<String>(threads);
        shop.services().forEach((name, service) -> {
            var _ = services.submit(() -> supervise(shop, name, service), name);
        });
        try {
            Future<String> ended = services.poll(duration.toMillis(), TimeUnit.MILLISECONDS);
            if (ended != null) {
                ended.get();
            }
        } catch (ExecutionException e) {
            throw new IllegalStateException("a service of the demo failed", e);
        } catch (InterruptedException e) {
            // The command ends. With the flag set, the services could not leave their groups first.
        }
    }

    /** Restarts a service after an outage that is longer than the client's own retries. */
    private void supervise(Shop shop, String name, Runnable service) {
        while (shop.isOpen()) {
            try {
                service.run();
            } catch (MillraceException | CompletionException e) {
                if (shop.isOpenAfter(RESTART_BACKOFF)) {
                    console.err().println("millrace: restarting the " + name + " service: " + e.getMessage());
                }
            }
        }
    }

    private static void stop(Shop shop, ExecutorService threads) {
        shop.close();
        threads.shutdown();
        try {
            if (!threads.awaitTermination(SHUTDOWN_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
                threads.shutdownNow();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
