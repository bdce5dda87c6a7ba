package io.millrace.copy.standby;

import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.checkpoint.LogTail;
import io.millrace.copy.log.RecordSource;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.TransactionLinks;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A primary with applications that read, write and trim its topics. Each topic has one partition, and each batch one
 * record. The applications keep running while a checkpoint is taken.
 */
final class ModelPrimary implements Primary {
    static final String CLUSTER_ID = "east";

    /** Small enough that some open transactions make their partitions stuck. */
    private static final long TAIL_BYTES_MAX = 600;

    /**
     * A record or a marker.
     *
     * @param input the record from which an application has computed it
     */
    record Entry(
            int topic,
            int offset,
            RecordBatch batch,
            @Nullable Transaction transaction,
            @Nullable Application writer,
            @Nullable Entry input) {
        boolean isCommittedRecord() {
            return !batch.isControl() && (transaction == null || transaction.commitNumber > 0);
        }

        @Override
        public String toString() {
            return "t" + topic + "@" + offset;
        }
    }

    static final class Transaction {
        final List<Entry> records = new ArrayList<>();
        int commitNumber;
    }

    /** A producer, or a consumer that writes one record to each output for each record of its input. */
    static final class Application {
        static final int NO_INPUT = -1;

        final int id;
        final int input;
        final List<Integer> outputs;
        final boolean isTransactional;
        int offset;
        boolean isPaused;

        @Nullable Transaction open;

        Application(int id, int input, List<Integer> outputs, boolean isTransactional) {
            this.id = id;
            this.input = input;
            this.outputs = outputs;
            this.isTransactional = isTransactional;
        }

        String group() {
            return "g" + id;
        }
    }

    final List<List<Entry>> logs = new ArrayList<>();
    final List<Application> applications = new ArrayList<>();
    final List<Transaction> commits = new ArrayList<>();
    final int[] starts;

    /** The records that were committed when each checkpoint began, by the number of the checkpoint. */
    final List<List<Entry>> committedAtCheckpoints = new ArrayList<>();

    /** Runs between the reads of a checkpoint. */
    Runnable meanwhile = () -> {};

    Supplier<String> linksSince = () -> "";

    private final Random random;
    private OpenTails tails = newTails();
    private boolean areCommitsPaused;

    /** The links of the commits up to this one are unknown, as after the move of a coordinator. */
    private int forgottenCommits;

    ModelPrimary(int topics, Random random) {
        this.random = random;
        starts = new int[topics];
        IntStream.range(0, topics).forEach(topic -> logs.add(new ArrayList<>()));
    }

    Application add(int input, List<Integer> outputs, boolean isTransactional) {
        var application = new Application(applications.size(), input, outputs, isTransactional);
        applications.add(application);
        return application;
    }

    List<Application> readersOf(int topic) {
        return applications.stream().filter(it -> it.input == topic).toList();
    }

    /** Ends the application's open transaction, or else processes one record. */
    void step(Application application, boolean commits) {
        if (application.isPaused) {
            return;
        } else if (application.open != null) {
            if (!areCommitsPaused) {
                end(application, application.open, commits);
            }
            return;
        }
        Entry input = null;
        if (application.input != Application.NO_INPUT) {
            input = logs.get(application.input).subList(application.offset, lastStable(application.input)).stream()
                    .filter(Entry::isCommittedRecord)
                    .findFirst()
                    .orElse(null);
            if (input == null) {
                return;
            }
        }
        Transaction transaction = application.isTransactional ? new Transaction() : null;
        for (int topic : application.outputs) {
            var batch = new RecordBatchBuilder(1_000);
            batch.tryAppend(0, null, Bytes.EMPTY, List.of());
            if (transaction == null) {
                append(topic, batch.build(), null, application, input);
            } else {
                batch.transactional(application.id, (short) 0, 0);
                transaction.records.add(append(topic, batch.build(), transaction, application, input));
            }
        }
        application.open = transaction;
        if (transaction == null && input != null) {
            application.offset = input.offset() + 1;
        }
    }

    private void end(Application application, Transaction transaction, boolean commit) {
        application.open = null;
        for (int topic : application.outputs) {
            append(topic, new TransactionMarker(application.id, (short) 0, 1, commit).toBatch(0), null, null, null);
        }
        if (commit) {
            commits.add(transaction);
            transaction.commitNumber = commits.size();
            Optional.ofNullable(transaction.records.get(0).input())
                    .ifPresent(it -> application.offset = it.offset() + 1);
        }
    }

    private Entry append(
            int topic,
            Bytes batch,
            @Nullable Transaction transaction,
            @Nullable Application writer,
            @Nullable Entry input) {
        byte[] bytes = batch.toByteArray();
        int offset = logs.get(topic).size();
        RecordBatches.assignOffsets(bytes, 0, bytes.length, offset, 0);
        var entry = new Entry(topic, offset, RecordBatch.at(Bytes.wrap(bytes), 0), transaction, writer, input);
        logs.get(topic).add(entry);
        return entry;
    }

    /** Deletes the records that all readers of a topic have finished. */
    void trim(int topic) {
        starts[topic] =
                readersOf(topic).stream().mapToInt(it -> it.offset).min().orElse(0);
    }

    void forgetLinks() {
        forgottenCommits = commits.size();
    }

    int lastStable(int topic) {
        return openTransactions(topic).values().stream()
                .mapToInt(Long::intValue)
                .min()
                .orElse(logs.get(topic).size());
    }

    private Map<Long, Long> openTransactions(int topic) {
        Map<Long, Long> open = new HashMap<>();
        for (Application application : applications) {
            if (application.open != null && application.outputs.contains(topic)) {
                open.put((long) application.id, (long) application
                        .open
                        .records
                        .get(application.outputs.indexOf(topic))
                        .offset());
            }
        }
        return open;
    }

    @Override
    public Checkpoint takeCheckpoint() {
        committedAtCheckpoints.add(logs.stream()
                .flatMap(List::stream)
                .filter(Entry::isCommittedRecord)
                .toList());
        areCommitsPaused = true;
        List<StateItem> groups = applications.stream()
                .filter(it -> it.offset > 0)
                .map(it -> StateItem.newBuilder()
                        .setKind(StateItem.Kind.GROUP)
                        .setName(it.group())
                        .addEntries(StateEntry.newBuilder()
                                .setOffsets(CommitOffsetsRequest.newBuilder()
                                        .addOffsets(PartitionCommit.newBuilder()
                                                .setTopic("t" + it.input)
                                                .setOffset(it.offset))))
                        .build())
                .toList();
        Checkpoint.Builder checkpoint = readLogs().toBuilder()
                .addAllItems(groups)
                .setAtomic(true)
                .setCommitVersion(commits.size() + "/" + (committedAtCheckpoints.size() - 1));
        areCommitsPaused = false;
        String since = linksSince.get();
        int first = since.isEmpty() ? -1 : Integer.parseInt(since.substring(0, since.indexOf('/')));
        if (first >= forgottenCommits) {
            TransactionLinks.Builder links = checkpoint.getLinksBuilder();
            for (Transaction transaction : commits.subList(first, commits.size())) {
                Application writer =
                        Objects.requireNonNull(transaction.records.get(0).writer());
                String hub =
                        writer.input == Application.NO_INPUT ? writer.outputs.get(0) + ":0" : "group " + writer.group();
                writer.outputs.forEach(
                        it -> links.addLinksBuilder().setFirst(hub).setSecond(it + ":0"));
            }
        }
        return checkpoint.build();
    }

    @Override
    public Checkpoint readLogs() {
        Checkpoint.Builder checkpoint = Checkpoint.newBuilder().setClusterId(CLUSTER_ID);
        List<Topic.Builder> topics = new ArrayList<>();
        for (int topic = 0; topic < logs.size(); topic++) {
            topics.add(checkpoint
                    .addTopicsBuilder()
                    .setName("t" + topic)
                    .setId("" + topic)
                    .setUuid("u" + topic));
        }
        Collections.shuffle(topics, random);
        for (Topic.Builder read : topics) {
            meanwhile.run();
            int topic = Integer.parseInt(read.getId());
            read.addPartitionsBuilder()
                    .setStart(starts[topic])
                    .setLastStable(lastStable(topic))
                    .setEnd(logs.get(topic).size())
                    .setTransactionsEnd(logs.get(topic).size())
                    .putAllOpenTransactions(openTransactions(topic));
        }
        return checkpoint.build();
    }

    private OpenTails newTails() {
        return new OpenTails(
                partition -> new LogTail(partition.name(), partition.log(), offset -> {
                    int topic = Integer.parseInt(partition.topic().getId());
                    return offset < starts[topic]
                            ? Bytes.EMPTY
                            : logs.get(topic).get((int) offset).batch().bytes();
                }),
                TAIL_BYTES_MAX);
    }

    @Override
    public Optional<Checkpoint> withTails(Checkpoint checkpoint, ToLongFunction<Partition> copiedEnd) {
        return tails.addTo(checkpoint, copiedEnd);
    }

    @Override
    public RecordSource records() {
        throw new UnsupportedOperationException("the model standby reads the logs directly");
    }

    @Override
    public boolean hasAtomicCheckpoints() {
        return true;
    }

    @Override
    public Checkpoint copyAhead(Checkpoint checkpoint, Checkpoint own, Set<String> topics, List<String> problems) {
        return checkpoint;
    }

    @Override
    public boolean isDeleted(String topic, String id) {
        return true;
    }

    /** Forgets what a copier has in memory. */
    @Override
    public void close() {
        tails = newTails();
    }
}
