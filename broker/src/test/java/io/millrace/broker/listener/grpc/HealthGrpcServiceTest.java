package io.millrace.broker.listener.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.SinkQueueWithCancel;
import com.typesafe.config.ConfigFactory;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

class HealthGrpcServiceTest {
    private static final ActorTestKit KIT = ActorTestKit.create(
            "health", ConfigFactory.parseString("akka.actor.provider = local").withFallback(ConfigFactory.load()));

    private final AtomicBoolean ready = new AtomicBoolean();
    private final HealthGrpcService health = new HealthGrpcService(ready::get, Set.of());

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    @Test
    void watchReportsEachChangeFromStartToStop() {
        SinkQueueWithCancel<String> statuses = watch("");
        assertThat(next(statuses)).contains("status: NOT_SERVING");
        ready.set(true);
        assertThat(next(statuses)).contains("status: SERVING");
        health.stop();
        assertThat(next(statuses)).contains("status: NOT_SERVING");
        assertThat(next(statuses)).isEmpty();
    }

    @Test
    void watchReportsAnUnknownServiceOnce() {
        SinkQueueWithCancel<String> statuses = watch("other");
        assertThat(next(statuses)).contains("status: SERVICE_UNKNOWN");
        health.stop();
        assertThat(next(statuses)).isEmpty();
    }

    private SinkQueueWithCancel<String> watch(String service) {
        return health.watch(service).map(response -> response.toString().trim()).runWith(Sink.queue(), KIT.system());
    }

    private static Optional<String> next(SinkQueueWithCancel<String> statuses) {
        return statuses.pull().toCompletableFuture().join();
    }
}
