package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.ExtendedActorSystem;
import akka.actor.Props;
import akka.actor.SystemGuardian;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class SystemTerminatorTest {
    /** Akka waits for its remoting through a termination hook. This test adds another one, which never responds. */
    @Test
    void brokerStopsAlthoughRemotingHangs(@TempDir Path directory) throws Exception {
        TestBroker running = TestBroker.start(directory, Map.of());
        Broker broker = running.broker();
        var system = (ExtendedActorSystem) broker.system().classicSystem();
        system.systemGuardian()
                .tell(SystemGuardian.RegisterTerminationHook$.MODULE$, system.systemActorOf(Props.empty(), "silent"));

        Thread closing = new Thread(running::close);
        closing.setDaemon(true);
        closing.start();

        Await.until("the broker has terminated", () -> !closing.isAlive());
        assertThat(broker.awaitTermination().kind()).isEqualTo(Broker.Termination.Kind.STOPPED);
    }
}
