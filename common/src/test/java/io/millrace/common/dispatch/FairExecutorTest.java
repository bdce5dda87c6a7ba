package io.millrace.common.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.stream.ActorAttributes;
import akka.stream.Materializer;
import akka.stream.javadsl.Keep;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import com.typesafe.config.ConfigFactory;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class FairExecutorTest {
    private static final Tenant EVE = new Tenant("User:eve ~/$é");
    private static final Tenant BOB = new Tenant("User:bob");

    @Test
    void tasksOfOneTenantAndTheirSubtasksCannotOccupyAllThreads() throws Exception {
        Executor executor = new FairExecutor("test", 4);
        CompletableFuture<Void> release = new CompletableFuture<>();
        var blocked = CompletableFuture.supplyAsync(
                        () -> IntStream.range(0, 100)
                                .mapToObj(i -> CompletableFuture.supplyAsync(
                                        () -> {
                                            release.join();
                                            return Tenant.current();
                                        },
                                        executor))
                                .toList(),
                        EVE.on(executor))
                .get();

        assertThat(CompletableFuture.supplyAsync(Tenant::current, BOB.on(executor))
                        .get())
                .isEqualTo(BOB);

        release.complete(null);
        assertThat(blocked).allMatch(task -> task.join().equals(EVE));
    }

    @Test
    @Tag("slow")
    void streamBelongsToTheTenantInItsName() throws Exception {
        ActorTestKit kit = ActorTestKit.create(
                ConfigFactory.parseString("akka.actor.provider = local").withFallback(ConfigFactory.load()));
        try {
            CompletionStage<Tenant> seen = BOB.call(() -> Source.single(1)
                    .map(element -> Tenant.current())
                    .toMat(Sink.head(), Keep.right())
                    .addAttributes(ActorAttributes.dispatcher(ClientDispatchers.REQUESTS))
                    .run(Materializer.matFromSystem(kit.system()).withNamePrefix(EVE.actorNamePrefix())));

            assertThat(seen.toCompletableFuture().get()).isEqualTo(EVE);
        } finally {
            kit.shutdownTestKit();
        }
    }

    @Test
    void meterReceivesTheTimeOfItsTasksAndTheirSubtasks() throws Exception {
        Executor executor = new FairExecutor("test", 1);
        Semaphore measured = new Semaphore(0);
        Tenant metered = new Tenant(BOB.name(), nanos -> measured.release());

        BOB.on(executor).execute(() -> {});
        metered.on(executor).execute(() -> executor.execute(() -> {}));
        measured.acquire(2);
        CompletableFuture.runAsync(() -> {}, BOB.on(executor)).get();
        CompletableFuture.runAsync(() -> {}, BOB.on(executor)).get();

        assertThat(measured.availablePermits()).isZero();
        assertThat(metered).isEqualTo(BOB);
    }
}
