package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.partition.replica.api.CompactionPolicy;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.SegmentPolicy;
import io.millrace.partition.replica.compaction.CleanedLog;
import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.replica.compaction.CompactionScheduler;
import io.millrace.partition.replica.compaction.FrequentCheck;
import io.millrace.protocol.record.Compression;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.Payload;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Tests replicas that are stopped in the middle of their work, and then restarted or deleted at once. */
@Tag("slow")
class ReplicaStopTest {
    private static final ActorTestKit KIT = ActorTestKit.create("stops", RaftFixtures.CONFIG);
    private static final Logger LOG = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
    private static long lastTopicId;

    private final TestProbe<PartitionReply> replies = KIT.createTestProbe();
    private final CompactionScheduler cleaner =
            new CompactionScheduler(new CompactionScheduler.Settings(1_024, 1 << 30), () -> 1 << 30, () -> 1);
    private final List<String> stackTraces = new CopyOnWriteArrayList<>();
    private final AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
            if (event.getThrowableProxy() != null
                    && event.getLevel().isGreaterOrEqual(Level.INFO)
                    && event.getThreadName().startsWith(KIT.system().name())) {
                stackTraces.add(event.getFormattedMessage());
            }
        }
    };
    private final Path directory;
    private final Disk disk;

    ReplicaStopTest(@TempDir Path directory) {
        this.directory = directory;
        this.disk = Disk.in(directory, () -> DiskSpace.NORMAL);
    }

    @BeforeEach
    void recordStackTraces() {
        appender.start();
        LOG.addAppender(appender);
    }

    @AfterEach
    void expectNoStackTraces() {
        LOG.detachAppender(appender);
        assertThat(stackTraces).isEmpty();
    }

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    @Test
    void stopsDuringReadsAndCleanupLoseNoRecordAndLeaveNoFile() throws IOException {
        for (int topic = 0; topic < 5; topic++) {
            ReplicaGroup group = group();
            group.setCompaction(Optional.of(new CompactionPolicy(1_000, 0, Long.MAX_VALUE, 0)));
            group.setSegments(new SegmentPolicy(OptionalLong.empty(), 1));
            for (int run = 1; run <= 8; run++) {
                var leader = group.awaitLeader(0).leaderRef().orElseThrow();
                group.produce(leader, 1, Payload.wrap(CleanedLog.batch(run + "=x", 1, Compression.NONE)));
                assertThat(group.readAll(leader)).hasSize(run);
                for (int check = 0; check < run; check++) {
                    group.tellAll(new FrequentCheck(new CompactionCheck(cleaner, 100L * run + check)));
                    leader.tell(new PartitionCommand.Fetch(1, check, 1 << 20, 1, 0, replies.getRef()));
                    group.status(1);
                }
                group.stop(1);
                group.start(1);
            }
            Await.until("the log is open", () -> group.openLogs().count() == 1);
            group.stop(1);
            disk.delete(group.id(1));
        }

        assertThat(directory).isEmptyDirectory();
        assertThat(cleaner.failingReplicas()).isEmpty();
    }

    @Test
    void expiredKafkaProducerContinuesAlthoughTheLeaderStopsBeforeEachRetry() {
        try (ReplicaGroup group = group()) {
            group.awaitLeader(0);

            assertThat(restartAndResume(group)).isInstanceOf(PartitionReply.SequenceRejected.class);
            assertThat(restartAndResume(group)).isInstanceOf(PartitionReply.Produced.class);
        }
    }

    private PartitionReply restartAndResume(ReplicaGroup group) {
        group.stop(1);
        group.start(1);
        Payload batch = RaftFixtures.batchOf(7, 0, 5, "a");
        group.awaitLeader(0)
                .leaderRef()
                .orElseThrow()
                .tell(new PartitionCommand.Produce(
                        1, batch, 1, Payload.EMPTY, 0, false, false, SequencePolicy.KAFKA_RESUME, replies.getRef()));
        return replies.receiveMessage(RaftFixtures.TIMEOUT);
    }

    private ReplicaGroup group() {
        return new ReplicaGroup(
                KIT, broker -> disk, ReplicaGroup.STABLE_RAFT, ++lastTopicId, PartitionSettings.DEFAULT, 1);
    }
}
