package io.millrace.raft;

import akka.persistence.testkit.PersistenceTestKitPlugin;
import akka.persistence.testkit.PersistenceTestKitSnapshotPlugin;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.raft.model.Payload;
import java.time.Duration;
import java.util.List;

/** Values that the tests of actors and logs share. */
public final class RaftFixtures {
    /** The configuration of a local actor system with a journal in memory. */
    public static final Config CONFIG = ConfigFactory.parseString(
                    "akka.actor.provider = local\nakka.loglevel = INFO\nakka.stdout-loglevel = OFF")
            .withFallback(PersistenceTestKitPlugin.config())
            .withFallback(PersistenceTestKitSnapshotPlugin.config())
            .withFallback(ConfigFactory.load());

    /** The limit for a response. It is below the 60 s of the fetches that must not wait until their end. */
    public static final Duration TIMEOUT = Duration.ofSeconds(45);

    private RaftFixtures() {}

    /** Builds a record batch without a producer. */
    public static Payload batch(String... values) {
        return built(builder(values));
    }

    /** Builds a batch of an idempotent producer. */
    public static Payload batchOf(long producerId, int epoch, int baseSequence, String... values) {
        return built(builder(values).producer(producerId, (short) epoch, baseSequence));
    }

    private static RecordBatchBuilder builder(String... values) {
        RecordBatchBuilder builder = new RecordBatchBuilder(1 << 20);
        for (String value : values) {
            builder.tryAppend(1_000, null, Bytes.utf8(value), List.of());
        }
        return builder;
    }

    private static Payload built(RecordBatchBuilder builder) {
        Bytes bytes = builder.build();
        return Payload.wrap(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size());
    }
}
