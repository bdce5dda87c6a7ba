package io.millrace.partition.producer;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.producer.ProducerState.LogUpdate;
import io.millrace.partition.producer.WriteVerdict.AlreadyWritten;
import io.millrace.partition.producer.WriteVerdict.Append;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.statistics.Statistics;

/**
 * Runs the {@link ReplicatedWriteSimulation} simulation and checks that retried batches are in the log once, in order, and at
 * the offsets reported to their clients.
 */
class IdempotenceSimulationTest {
    private static final int STEPS = 400;

    private record Sent(ProducerBatch batch) implements ReplicatedWriteSimulation.Content {
        @Override
        public int recordCount() {
            return batch.recordCount();
        }
    }

    @Property(tries = 300)
    void retriedBatchesAreWrittenOnce(@ForAll long seed) {
        Simulation simulation = new Simulation(new Random(seed));
        simulation.run(STEPS);
        Statistics.label("batches were retried and leaders changed")
                .collect(simulation.duplicates > 2 && simulation.elections > 2)
                .coverage(coverage -> coverage.check(true).percentage(share -> share > 50));
    }

    private static final class Simulation extends ReplicatedWriteSimulation<Sent> {
        /** The record count of each client's next batch. */
        private final int[] recordCounts = new int[CLIENTS];

        private int duplicates;

        Simulation(Random random) {
            super(random, Optional.empty());
            Arrays.fill(recordCounts, 1);
        }

        @Override
        Optional<LogUpdate> toUpdate(long index, Entry<Sent> entry) {
            Sent sent = entry.content();
            return sent == null
                    ? Optional.empty()
                    : Optional.of(new LogUpdate.Records(
                            index,
                            entry.term(),
                            entry.offset(),
                            sent.recordCount(),
                            List.of(new Digest.SequencedBatch(sent.batch(), entry.offset(), 0))));
        }

        @Override
        void send(Client client, Replica leader) {
            ProducerBatch batch = client.batch(recordCounts[client.id]);
            WriteVerdict verdict = leader.loader
                    .loadedState()
                    .propose(
                            Optional.of(batch),
                            batch.recordCount(),
                            List.of(),
                            proposedOffset,
                            0,
                            SequencePolicy.STRICT);
            if (verdict instanceof Append) {
                propose(new Sent(batch));
                return;
            }
            assertThat(verdict).as("%s", batch).isInstanceOf(AlreadyWritten.class);
            duplicates++;
            long offset = ((AlreadyWritten) verdict).baseOffset();
            boolean committed = leader.log.subList(0, (int) leader.commitIndex).stream()
                    .anyMatch(entry -> new Sent(batch).equals(entry.content()) && entry.offset() == offset);
            if (committed && random.nextBoolean()) { // otherwise the response is lost or not yet sent
                client.written++;
                client.nextSequence = batch.nextSequence();
                recordCounts[client.id] = 1 + random.nextInt(3);
            }
        }

        /** Checks that each client's committed batches have no gaps or duplicates. */
        @Override
        void check() {
            for (Replica replica : replicas) {
                for (Client client : clients) {
                    int expected = 0;
                    int found = 0;
                    for (Entry<Sent> entry : replica.log.subList(0, (int) replica.commitIndex)) {
                        Sent sent = entry.content();
                        if (sent != null && sent.batch().producerId() == client.id) {
                            assertThat(sent.batch().baseSequence()).isEqualTo(expected);
                            expected = sent.batch().nextSequence();
                            found++;
                        }
                    }
                    assertThat(found).isLessThanOrEqualTo(client.written + 1);
                    assertThat(!isServing(replica) || found >= client.written).isTrue();
                }
            }
        }
    }
}
