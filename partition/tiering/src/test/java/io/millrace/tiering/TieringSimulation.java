package io.millrace.tiering;

import io.millrace.partition.replica.remote.LocalBatches;
import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.partition.replica.remote.TieringPolicy;
import io.millrace.partition.replica.remote.UploadRound;
import io.millrace.partition.replica.remote.UploadScheduler;
import io.millrace.partition.replica.replay.PrefixTruncation;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.log.Retention;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * Three replicas of a tiered partition and a faulty store, on one thread. A seed determines the run. Raft and the glue
 * in {@code ReplicaTiering} are models. To interleave the blocking code of several brokers, the store runs further
 * steps of the simulation inside a request.
 */
public final class TieringSimulation {
    private static final int STEPS = 2_000;
    private static final int CHECK_INTERVAL_STEPS = 40;
    private static final int NESTING_MAX = 2;
    private static final long DAY_MILLIS = 24 * 3_600_000L;
    private static final String CLUSTER = "cluster";
    /** A policy needs a log, but the simulation calls the archivers directly. This one never starts a thread. */
    static final RemoteLog UNUSED_LOG = new TieredStorage(
                    new MemoryStore(), new TieredStorage.Settings(0, 1, Duration.ZERO))
            .logOf(new ReplicaId("orders", 1, 0, 1), Fixtures.partition(CLUSTER, 1, Optional.empty()));

    /** The situations that a set of seeds must reach. */
    enum Event {
        MANIFEST_COMMITTED,
        PAGE_WRITTEN,
        FAILED_BEFORE_EFFECT,
        FAILED_AFTER_EFFECT,
        APPLIED_LATE,
        MANIFEST_NOT_WRITTEN,
        PROPOSAL_LOST,
        DEPOSED_LEADER_UPLOADED,
        DEPOSED_LEADER_COLLECTED,
        UPLOADED_TO_DELETED_TOPIC,
        REPLICA_REBUILT
    }

    final List<Event> events = new ArrayList<>();
    private final Random random;
    private final MemoryStore store = new MemoryStore();
    private final Archiver collector = new Archiver(store, new RemoteReader(store, 0), 2);
    private final List<MemoryStore.Action> tasks = new ArrayList<>();
    private final List<MemoryStore.Action> stalledTasks = new ArrayList<>();
    private final Retention retention;
    private final TieringPolicy policy;
    private Topic topic;
    private long nowMillis = DAY_MILLIS;
    /** Jumps, so that sweeps are frequent although few records expire. */
    private long monotonicMillis;

    private int steps;
    private int nesting;
    private int outageEndStep;

    TieringSimulation(long seed) {
        random = new Random(new SplittableRandom(seed).nextLong());
        retention = new Retention(limit(random, 300_000), limit(random, 30_000));
        Retention local = new Retention(limit(random, 50_000), limit(random, 3_000));
        policy = new TieringPolicy(UNUSED_LOG, local, random.nextInt(20_000), random.nextInt(500, 4_000), false, false);
        topic = new Topic(1);
    }

    private static long limit(Random random, int max) {
        return random.nextBoolean() ? Retention.UNLIMITED : random.nextInt(max / 10, max);
    }

    /** Returns the first violation in the classes of this class's loader, or null. */
    public static @Nullable String findViolation(long seeds) throws IOException {
        for (long seed = 0; seed < seeds; seed++) {
            try {
                new TieringSimulation(seed).run();
            } catch (TieringChecker.Violation e) {
                return "seed " + seed + ": " + e.getMessage();
            }
        }
        return null;
    }

    void run() throws IOException {
        store.faults = this::onRequest;
        topic.elect();
        while (steps < STEPS) {
            step();
        }
        store.faults = MemoryStore.Faults.NONE;
        tasks.addAll(stalledTasks);
        topic.settle();
        topic.settle(); // The second sweep follows all late requests.
        collector.collectDeletedTopics(CLUSTER, found -> found.id() < topic.id);
        check();
        Set<String> needed = topic.checker.checkSettled(topic.leader.lastStableOffset(), nowMillis);
        store.keys("").forEach(key -> TieringChecker.require(needed.contains(key), "an orphan remains", key));
    }

    private void check() {
        TieringChecker.require(
                store.writtenTwice.stream().allMatch(key -> key.endsWith(ObjectKeys.DELETED)),
                "a key was written twice",
                store.writtenTwice);
        topic.checker.check(topic.replicas, nowMillis);
    }

    private void step() {
        nowMillis += 300;
        monotonicMillis += oneIn(50) ? DAY_MILLIS : 300;
        SimulatedReplica any = topic.replicas.get(random.nextInt(3));
        switch (random.nextInt(12)) {
            case 0, 1 -> topic.write();
            case 2, 3 -> topic.commit(random.nextLong(topic.leader.commitIndex, topic.leader.lastIndex() + 1));
            case 4, 5, 6 -> topic.replicas.forEach(topic::advance);
            case 7, 8 -> runOneOf(oneIn(15) ? stalledTasks : tasks);
            case 9 -> topic.replicate(any);
            case 10 -> any.deleteUploaded(policy, nowMillis, oneIn(5));
            default -> injectFault(any);
        }
        if (++steps % CHECK_INTERVAL_STEPS == 0) {
            check();
        }
    }

    private void injectFault(SimulatedReplica any) {
        long knownTopicId = topic.id;
        if (oneIn(12)) {
            topic.elect();
        } else if (oneIn(15)) {
            topic.crash(any);
        } else if (oneIn(60)) {
            long offset = random.nextLong(topic.leader.lastStableOffset() + 1);
            topic.leader.propose(EntryType.TRUNCATE_PREFIX, new PrefixTruncation(offset).encode());
        } else if (oneIn(80)) {
            outageEndStep = steps + random.nextInt(200);
        } else if (oneIn(40)) {
            stalledTasks.add(() -> collector.collectDeletedTopics(CLUSTER, found -> found.id() < knownTopicId));
        } else if (oneIn(150)) {
            topic = new Topic(knownTopicId + 1);
            topic.elect();
        }
    }

    private void runOneOf(List<MemoryStore.Action> actions) {
        try {
            if (!actions.isEmpty()) {
                actions.remove(random.nextInt(actions.size())).run();
            }
        } catch (IOException e) {
            // A later collection of the deleted topics repeats the work.
        }
    }

    private void onRequest(MemoryStore.Request request, String key, MemoryStore.Action effect) throws IOException {
        // A GET runs inside a cache's loader, which cannot be entered again.
        if (request != MemoryStore.Request.GET && nesting < NESTING_MAX && oneIn(15)) {
            nesting++;
            if (oneIn(3)) {
                topic.elect();
            }
            for (int remaining = random.nextInt(80); remaining > 0; remaining--) {
                step();
            }
            nesting--;
        }
        boolean isPut = request == MemoryStore.Request.PUT;
        if (steps >= outageEndStep && !oneIn(isPut ? 12 : 60)) {
            effect.run();
            note(Event.PAGE_WRITTEN, isPut && key.contains(ObjectKeys.PAGES));
            return;
        } else if (oneIn(3)) {
            effect.run();
            note(Event.FAILED_AFTER_EFFECT, isPut);
        } else if (oneIn(2)) {
            stalledTasks.add(effect);
            note(Event.APPLIED_LATE, isPut);
        } else {
            note(Event.FAILED_BEFORE_EFFECT, isPut);
            note(Event.MANIFEST_NOT_WRITTEN, isPut && key.contains(ObjectKeys.MANIFESTS));
        }
        throw new IOException("injected failure");
    }

    private void note(Event event, boolean hasHappened) {
        if (hasHappened) {
            events.add(event);
        }
    }

    private boolean oneIn(int count) {
        return random.nextInt(count) == 0;
    }

    /** One of the topics with the same name. After its deletion, only its requests in flight continue. */
    private final class Topic {
        final long id;
        final RemotePartition partition;
        final TieringChecker checker;
        final List<SimulatedReplica> replicas = new ArrayList<>();
        SimulatedReplica leader;

        Topic(long id) {
            this.id = id;
            partition = Fixtures.partition(CLUSTER, id, Optional.empty());
            checker = new TieringChecker(store, partition.directory(), retention);
            int pageRefs = random.nextInt(2, 5);
            for (int i = 0; i < 3; i++) {
                RemoteReader reader = new RemoteReader(store, oneIn(2) ? 0 : 1 << 20);
                replicas.add(new SimulatedReplica(new Archiver(store, reader, pageRefs), random));
            }
            leader = replicas.get(0);
        }

        void write() {
            long producer = oneIn(3) ? Fixtures.PLAIN : random.nextInt(1, 4);
            long millis = nowMillis - random.nextInt(oneIn(10) ? 200_000 : 1);
            Bytes batch = producer != Fixtures.PLAIN && oneIn(3)
                    ? new TransactionMarker(producer, (short) 0, steps + 1L, oneIn(2)).toBatch(millis)
                    : Fixtures.batch(producer, millis, "step " + steps, random.nextInt(1, 4), random.nextInt(300));
            leader.propose(EntryType.DATA, Fixtures.at(leader.offsetAfter(leader.lastIndex()), batch));
        }

        void commit(long index) {
            for (long next = leader.commitIndex + 1; next <= index; next++) {
                checker.onCommitted(leader.entry(next), nowMillis);
                note(Event.MANIFEST_COMMITTED, leader.entry(next).type() == EntryType.MANIFEST);
            }
            leader.commit(index);
        }

        void replicate(SimulatedReplica replica) {
            if (replica != leader) {
                replica.follow(leader, random.nextLong(replica.commitIndex, leader.lastIndex() + 1));
            }
        }

        /** The new leader commits some of the old leader's uncommitted entries. The old one does not notice yet. */
        void elect() {
            SimulatedReplica old = leader;
            leader = replicas.get((replicas.indexOf(old) + random.nextInt(1, 3)) % 3);
            leader.follow(old, random.nextLong(old.commitIndex, old.lastIndex() + 1));
            commit(leader.lastIndex());
            leader.term = old.term + 1;
            leader.scheduler = new UploadScheduler(leader.term, leader.lastStableOffset(), monotonicMillis);
            note(
                    Event.PROPOSAL_LOST,
                    old.proposed != null && !old.proposed.pointer().equals(leader.state.manifest()));
        }

        void crash(SimulatedReplica replica) {
            if (replica == leader) {
                elect();
            }
            if (oneIn(3)) {
                replica.rebuildFrom(leader);
                note(Event.REPLICA_REBUILT, leader.localStartOffset() > 0);
            } else {
                replica.restart();
            }
        }

        void advance(SimulatedReplica replica) {
            UploadScheduler owner = replica.scheduler;
            RemoteLog.Prepared proposed = replica.proposed;
            if (owner != null && !replica.isInRound) {
                var log = new UploadScheduler.LogState(
                        replica.state.manifest(),
                        replica.state.logStartOffset(),
                        replica.lastStableOffset(),
                        replica.segments());
                owner.next(log, policy, retention, nowMillis, monotonicMillis).ifPresent(round -> {
                    LocalBatches local = replica.reader(log.pendingOffset(), round.uploadEndOffset());
                    replica.isInRound = true;
                    tasks.add(() -> prepare(replica, owner, round, local));
                });
            } else if (owner != null && proposed != null && proposed.pointer().equals(replica.state.manifest())) {
                replica.proposed = null;
                tasks.add(() -> collect(replica, owner, proposed));
            }
        }

        void prepare(SimulatedReplica replica, UploadScheduler owner, UploadRound round, LocalBatches local) {
            try {
                RemoteLog.Prepared prepared = replica.archiver.prepare(partition, round, local);
                note(Event.DEPOSED_LEADER_UPLOADED, owner != leader.scheduler);
                note(Event.UPLOADED_TO_DELETED_TOPIC, id < topic.id);
                if (owner == replica.scheduler) {
                    replica.proposed = prepared;
                    replica.propose(
                            EntryType.MANIFEST, Payload.wrap(prepared.pointer().toBytes()));
                }
            } catch (IOException e) {
                finish(replica, owner, UploadScheduler.Outcome.NOT_PREPARED);
            }
        }

        void collect(SimulatedReplica replica, UploadScheduler owner, RemoteLog.Prepared committed) {
            try {
                UploadScheduler.Outcome outcome = replica.archiver.collect(partition, committed);
                note(Event.DEPOSED_LEADER_COLLECTED, owner != leader.scheduler);
                finish(replica, owner, outcome);
            } catch (IOException e) {
                finish(replica, owner, UploadScheduler.Outcome.NOT_COLLECTED);
            }
        }

        void finish(SimulatedReplica replica, UploadScheduler owner, UploadScheduler.Outcome outcome) {
            owner.onFinished(outcome, monotonicMillis);
            replica.isInRound &= owner != replica.scheduler;
        }

        /** Completes the requests in flight, lets a day pass, and runs rounds until the leader has no work. */
        void settle() {
            while (!tasks.isEmpty()) {
                runOneOf(tasks);
            }
            monotonicMillis += DAY_MILLIS;
            int remaining = STEPS;
            do {
                TieringChecker.require(remaining-- > 0, "the rounds never end", partition);
                runOneOf(tasks);
                commit(leader.lastIndex());
                advance(leader);
            } while (leader.isInRound);
        }
    }
}
