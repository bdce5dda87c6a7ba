package io.millrace.node.storage;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.LoggingTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import com.typesafe.config.ConfigFactory;
import io.millrace.node.StartedActor;
import io.millrace.node.config.DiskReserve;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.testing.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("It checks the log, to which other classes also write")
class DiskMonitorTest {
    private static final ActorTestKit KIT = ActorTestKit.create(
            "disk",
            ManualTime.config()
                    .withFallback(ConfigFactory.parseString("akka.actor.provider = local"))
                    .withFallback(ConfigFactory.load()));

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    private final DiskReport report = new DiskReport();
    private final AtomicLong free = new AtomicLong(2_000);

    private void triggerCheck() {
        ManualTime.get(KIT.system()).timePasses(Duration.ofMillis(250));
    }

    private void awaitSpace(DiskSpace expected) {
        Await.untilAsserted(() -> assertThat(report.state()).isEqualTo(new DiskReport.State(expected, free.get())));
    }

    @Test
    void eachChangeIsReportedAndLoggedOnce() {
        StartedActor.spawn(
                KIT,
                DiskMonitor.create(
                        new DiskReserve(800),
                        () -> {
                            if (free.get() < 0) {
                                throw new IOException("no such disk");
                            }
                            return free.get();
                        },
                        report));
        triggerCheck();
        awaitSpace(DiskSpace.NORMAL);
        LoggingTestKit.error("The disk is nearly full").withOccurrences(1).expect(KIT.system(), () -> {
            free.set(700);
            triggerCheck();
            awaitSpace(DiskSpace.LOW);
            free.set(650);
            triggerCheck();
            awaitSpace(DiskSpace.LOW);
            return null;
        });
        LoggingTestKit.error("The disk is full").expect(KIT.system(), () -> {
            free.set(100);
            triggerCheck();
            awaitSpace(DiskSpace.EXHAUSTED);
            return null;
        });
        LoggingTestKit.warn("Cannot determine").withOccurrences(1).expect(KIT.system(), () -> {
            free.set(-1);
            triggerCheck();
            triggerCheck();
            return null;
        });
        assertThat(report.space()).isEqualTo(DiskSpace.EXHAUSTED);
        LoggingTestKit.info("The disk has enough free space again").expect(KIT.system(), () -> {
            free.set(1_000);
            triggerCheck();
            awaitSpace(DiskSpace.NORMAL);
            return null;
        });
    }
}
