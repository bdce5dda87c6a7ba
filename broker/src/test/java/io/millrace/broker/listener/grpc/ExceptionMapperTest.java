package io.millrace.broker.listener.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.LoggingTestKit;
import akka.japi.Function;
import com.typesafe.config.ConfigFactory;
import io.grpc.Status;
import io.millrace.requests.request.ExceptionMapper;
import java.util.concurrent.CancellationException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.slf4j.event.Level;

class ExceptionMapperTest {
    private static final ActorTestKit KIT = ActorTestKit.create(
            "faults", ConfigFactory.parseString("akka.actor.provider = local").withFallback(ConfigFactory.load()));

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    private static Status.Code statusOf(Throwable thrown) {
        try {
            Function<Throwable, akka.grpc.Trailers> handler = GrpcErrors.handler(new ExceptionMapper(reason -> {}))
                    .apply(KIT.system().classicSystem());
            return handler.apply(thrown).getStatus().getCode();
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void cancelledCallIsNotLoggedOrCounted() {
        LoggingTestKit.empty().withLogLevel(Level.ERROR).withOccurrences(0).expect(KIT.system(), () -> {
            assertThat(statusOf(new CancellationException())).isEqualTo(Status.Code.CANCELLED);
            new ExceptionMapper(reason -> fail("a cancellation must not be counted"))
                    .toApiError(new CancellationException());
            return null;
        });
    }

    @Test
    void unexpectedExceptionIsLoggedAsIncident() {
        LoggingTestKit.error("Incident").withOccurrences(1).expect(KIT.system(), () -> {
            assertThat(statusOf(new IllegalStateException("oops"))).isEqualTo(Status.Code.INTERNAL);
            return null;
        });
    }
}
