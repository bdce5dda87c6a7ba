package io.millrace.coordinator.transaction.simulation;

import static io.millrace.coordinator.transaction.TransactionMessages.NO_SPARE;
import static io.millrace.coordinator.transaction.TransactionMessages.addCommand;
import static io.millrace.coordinator.transaction.TransactionMessages.endCommand;
import static io.millrace.coordinator.transaction.TransactionMessages.errorOf;
import static io.millrace.coordinator.transaction.TransactionMessages.initCommand;
import static io.millrace.coordinator.transaction.TransactionMessages.verifyCommand;

import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.TransactionCommand;
import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.group.state.GroupFixtures;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.simulation.SimulatedNetwork;
import io.millrace.coordinator.simulation.SimulatedNetwork.Delivery;
import io.millrace.coordinator.transaction.state.Participants;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.errors.TransactionError;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * One process with a transactional id, together with the broker that forwards its requests. It reads its position from
 * the group, and then runs transactions that write records and advance the position by one.
 */
final class SimulatedProducer {
    enum Protocol {
        /**
         * Kafka's protocol before KIP-890. Its transactions share an epoch, so no coordinator can recognize a late
         * EndTxn or a late verification. These two arrive in time or not at all.
         */
        V1,
        /** An epoch for each transaction, and batches with sequence numbers. */
        V2,
        /** Like V2, with plain records, which are never sent twice. */
        PLAIN
    }

    private final TransactionSimulation cluster;
    private final SimulatedNetwork network;
    private final TransactionChecker checker;
    private final String id;
    private final PartitionKey input;
    private final Protocol protocol;
    private final Map<PartitionKey, Integer> sequences = new HashMap<>();
    /** The broker's cache of transaction numbers. With V1, it outlives a transaction. */
    private final Map<Participants, Long> numbers = new HashMap<>();

    private ProducerIdentity identity = new ProducerIdentity(-1, (short) 0);
    private long position;
    private boolean stopped;

    SimulatedProducer(TransactionSimulation cluster, String id, PartitionKey input) {
        this.cluster = cluster;
        this.network = cluster.network;
        this.checker = cluster.checker;
        this.id = id;
        this.input = input;
        this.protocol = network.pick(List.of(Protocol.values()));
        init(Optional.empty());
    }

    boolean isStopped() {
        return stopped;
    }

    void stop() {
        stopped = true;
    }

    /** Continues unless the process has stopped. It may first pause for longer than the transaction timeout. */
    private void then(Runnable step) {
        network.within(network.fault(0.01) ? 2 * TransactionSimulation.TIMEOUT_MILLIS : 3, () -> {
            if (!stopped) {
                step.run();
            }
        });
    }

    /** Repeats a command until the reply is final, with a spare producer id if the coordinator needs one. */
    private void ask(Delivery delivery, Function<Long, TransactionCommand> command, Consumer<TransactionReply> next) {
        ask(delivery, command, NO_SPARE, next);
    }

    private void ask(
            Delivery delivery,
            Function<Long, TransactionCommand> command,
            long spare,
            Consumer<TransactionReply> next) {
        TransactionCommand sent = command.apply(spare);
        network.<TransactionReply>call(
                delivery,
                respond -> cluster.transactions.handle(sent, respond),
                result -> then(() -> {
                    TransactionReply reply = result.orElse(null);
                    if (reply != null && reply.hasProducerIdNeeded()) {
                        ask(delivery, command, cluster.nextProducerId(), next);
                    } else if (reply == null
                            || (reply.hasRejected()
                                    && errorOf(reply) instanceof TransactionError.ConcurrentTransactions)) {
                        ask(delivery, command, NO_SPARE, next);
                    } else {
                        next.accept(reply);
                    }
                }));
    }

    private void init(Optional<ProducerIdentity> previous) {
        ask(
                Delivery.REPEATED,
                spare -> initCommand(id, TransactionSimulation.TIMEOUT_MILLIS, previous, spare),
                reply -> {
                    if (reply.hasInitialized()) {
                        use(ProducerIdentity.of(reply.getInitialized()));
                        fetchPosition();
                    } else {
                        stop();
                    }
                });
    }

    private void use(ProducerIdentity next) {
        if (!next.equals(identity)) {
            identity = next;
            sequences.clear();
            numbers.clear();
        }
    }

    private void fetchPosition() {
        var fetch = GroupFixtures.fetchOffsets(
                TransactionSimulation.GROUP, "", 0, cluster.bug != TransactionBug.READS_OFFSETS_WHEN_DEPOSED);
        network.<GroupReply>callUntilDone(respond -> cluster.groups.read(fetch, respond), reply -> {
            GroupReply.Offsets offsets = GroupFixtures.expect(reply, GroupReply.Offsets.class);
            position = offsets.getOffsetsList().stream()
                    .filter(entry -> GroupMessages.partitionOf(entry).equals(input))
                    .mapToLong(entry -> OffsetAndMetadata.of(entry).offset())
                    .sum();
            then(
                    GroupMessages.keys(offsets.getUnstableList()).contains(input)
                            ? this::fetchPosition
                            : () -> new Transaction().start());
        });
    }

    /** One transaction. Its writes run concurrently, and the first one that fails aborts it at once. */
    private final class Transaction {
        private final TransactionChecker.Attempt attempt = checker.begin(id);
        private final ProducerIdentity producer = identity;
        private final boolean advances = network.chance(0.7);
        private final Map<PartitionKey, Integer> firstSequences = Map.copyOf(sequences);
        private int unfinished = 1;
        private boolean hasParticipants;
        private boolean ending;

        void start() {
            for (SimulatedPartition partition : cluster.partitions) {
                if (network.chance(0.6)) {
                    join(
                            Participants.ofPartition(partition.key),
                            () -> produce(partition, 1 + network.random.nextInt(2)));
                }
            }
            if (advances) {
                join(Participants.ofGroup(TransactionSimulation.GROUP), this::sendOffset);
            }
            if (network.fault(0.1)) {
                network.within(30, () -> then(this::fail)); // the application aborts without waiting for its writes
            }
            finishWrite();
        }

        private void join(Participants participant, Runnable write) {
            unfinished++;
            hasParticipants = true;
            if (protocol != Protocol.V1) {
                write.run();
                return;
            }
            ask(Delivery.REPEATED, spare -> addCommand(id, producer, participant, true), reply -> {
                if (!reply.hasTransactionNumber()) {
                    fail();
                } else if (!ending) {
                    write.run();
                }
            });
        }

        private void produce(SimulatedPartition partition, int batches) {
            int count = 1 + network.random.nextInt(2);
            int sequence = sequences.merge(partition.key, count, Integer::sum) - count;
            RecordBatchBuilder builder = new RecordBatchBuilder(1_024)
                    .transactional(
                            producer.producerId(),
                            producer.epoch(),
                            protocol == Protocol.PLAIN ? RecordBatch.NO_SEQUENCE : sequence);
            for (int i = 0; i < count; i++) {
                var _ = builder.tryAppend(0, null, Bytes.utf8(checker.newPart(attempt)), List.of());
            }
            Bytes batch = builder.build();
            write(
                    Participants.ofPartition(partition.key),
                    protocol == Protocol.PLAIN ? Delivery.ONCE : Delivery.REPEATED,
                    (number, respond) -> partition.produce(batch, number, respond),
                    batches > 1 ? () -> produce(partition, batches - 1) : this::finishWrite);
        }

        private void sendOffset() {
            var offset = GroupMessages.partitionOffset(
                    input, "input", new OffsetAndMetadata(position + 1, checker.newPart(attempt)));
            boolean isKafka = protocol != Protocol.PLAIN;
            var commit =
                    GroupFixtures.commit(TransactionSimulation.GROUP, "", isKafka ? -1 : 0, List.of(offset), isKafka);
            write(
                    Participants.ofGroup(TransactionSimulation.GROUP),
                    Delivery.REPEATED,
                    (number, respond) -> cluster.commitOffsets(
                            GroupFixtures.transactionalCommit(
                                    commit,
                                    isKafka ? Optional.of("") : Optional.empty(),
                                    producer.producerId(),
                                    number,
                                    false),
                            respond),
                    this::finishWrite);
        }

        /** Gets the transaction number as a broker does, and then sends the write to its participant. */
        private void write(
                Participants participant,
                Delivery delivery,
                BiConsumer<Long, Consumer<Boolean>> server,
                Runnable next) {
            Long cached = numbers.remove(participant);
            Consumer<Long> send = number -> network.<Boolean>call(
                    delivery,
                    respond -> server.accept(number, respond),
                    result -> then(() -> {
                        if (ending) {
                            return;
                        } else if (result.orElse(false)) {
                            if (participant.groups().isEmpty()) {
                                numbers.put(participant, number);
                            }
                            next.run();
                        } else if (result.isPresent()
                                ? cached != null
                                : delivery == Delivery.REPEATED && !network.fault(0.5)) {
                            write(participant, delivery, server, next);
                        } else {
                            fail();
                        }
                    }));
            if (cached != null) {
                send.accept(cached);
                return;
            }
            Consumer<TransactionReply> onNumber = reply -> {
                if (reply.hasTransactionNumber()) {
                    send.accept(reply.getTransactionNumber());
                } else {
                    fail();
                }
            };
            if (protocol == Protocol.V1) {
                verify(participant, onNumber);
            } else {
                ask(Delivery.REPEATED, spare -> addCommand(id, producer, participant), onNumber);
            }
        }

        private void verify(Participants participant, Consumer<TransactionReply> next) {
            network.<TransactionReply>call(
                    Delivery.ONCE,
                    respond -> {
                        if (!ending) {
                            cluster.transactions.read(verifyCommand(id, producer, participant), respond);
                        }
                    },
                    result -> then(() -> result.ifPresentOrElse(next, this::fail)));
        }

        private void finishWrite() {
            if (--unfinished == 0 && !ending) {
                end(network.chance(0.8));
            }
        }

        /**
         * Aborts, or starts a new epoch (KIP-360). A V1 producer that aborts keeps its epoch while writes are in
         * flight, and may use their sequence numbers again (Kafka pitfall 13).
         */
        private void fail() {
            if (ending) {
                return;
            } else if (network.chance(0.7)) {
                if (network.chance(0.8)) {
                    sequences.clear();
                    sequences.putAll(firstSequences);
                }
                end(false);
            } else {
                ending = true;
                checker.report(attempt, TransactionChecker.Outcome.ABORTED);
                init(Optional.of(producer));
            }
        }

        private void end(boolean commit) {
            ending = true;
            if (protocol == Protocol.V1 && !hasParticipants) {
                then(() -> new Transaction().start());
                return;
            }
            checker.report(
                    attempt, commit ? TransactionChecker.Outcome.COMMIT_REQUESTED : TransactionChecker.Outcome.ABORTED);
            boolean bumpsEpoch = protocol != Protocol.V1;
            ask(
                    bumpsEpoch ? Delivery.REPEATED : Delivery.IN_TIME,
                    spare -> endCommand(id, producer, commit, bumpsEpoch, protocol == Protocol.PLAIN, spare),
                    reply -> onEnded(commit, reply));
        }

        private void onEnded(boolean commit, TransactionReply reply) {
            if (reply.hasEnded()) {
                if (commit) {
                    checker.report(attempt, TransactionChecker.Outcome.COMMITTED);
                    position += advances ? 1 : 0;
                }
                if (reply.getEnded().hasNext()) {
                    use(ProducerIdentity.of(reply.getEnded().getNext()));
                    // An idle producer gives the late writes of an aborted transaction time to arrive.
                    network.within(
                            unfinished > 0 && network.fault(0.7) ? 1_000 : 1,
                            () -> then(() -> new Transaction().start()));
                } else {
                    stop();
                }
            } else if (commit && errorOf(reply) instanceof TransactionError.TransactionAborted) {
                end(false);
            } else {
                init(Optional.of(producer)); // the outcome is unknown, so the position is read again
            }
        }
    }
}
