package io.millrace.cluster.combined;

import io.millrace.client.common.MillraceException;
import io.millrace.client.scheduler.ScheduledMessage;
import io.millrace.cluster.chaos.Fault;
import io.millrace.cluster.chaos.FaultPlan;
import io.millrace.cluster.combined.client.ClientThread;
import io.millrace.cluster.combined.client.Clients;
import io.millrace.cluster.combined.client.IdleTopics;
import io.millrace.cluster.combined.client.QueueTrials;
import io.millrace.cluster.combined.client.Readers;
import io.millrace.cluster.combined.client.Workload;
import io.millrace.cluster.combined.model.Event;
import io.millrace.cluster.combined.model.Event.Finished;
import io.millrace.cluster.combined.model.Event.Lookup;
import io.millrace.cluster.combined.model.Event.Note;
import io.millrace.cluster.combined.model.Event.OffsetsAborted;
import io.millrace.cluster.combined.model.Event.Required;
import io.millrace.cluster.combined.model.Event.SwitchKind;
import io.millrace.cluster.combined.model.History;
import io.millrace.cluster.combined.model.History.Timed;
import io.millrace.cluster.combined.model.Model;
import io.millrace.cluster.combined.model.Rule;
import io.millrace.cluster.combined.model.Violation;
import io.millrace.cluster.combined.plan.Feature;
import io.millrace.cluster.workload.Load;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** One run: load with faults and operations, then each planned switch, then a calm period, and then the drain. */
final class CombinedRun implements AutoCloseable {
    private static final long BETWEEN_SWITCHES_MILLIS = 4_000;
    private static final long CALM_MILLIS = 7_000;
    private static final long CHECK_INTERVAL_MILLIS = 1_500;

    /** The drain gives up after this long without progress. */
    private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(60);

    private static final List<Feature> WRITERS = List.of(
            Feature.KAFKA_PRODUCER,
            Feature.TRANSACTIONS,
            Feature.KAFKA_TRANSACTIONS,
            Feature.DELAYS,
            Feature.HALF_MESSAGES);
    private static final int FAIRNESS_CASES_MIN = 5;
    private static final int CONTESTS_MAX = 5;
    private static final int SMALL_BACKLOG = 50;
    private static final int PROBES_PER_SECOND = 3;

    private static final Map<Feature, List<Fault.Kind>> FAULTS = new TreeMap<>(Map.of(
            Feature.RESTART,
            List.of(Fault.Kind.RESTART),
            Feature.KILL,
            List.of(Fault.Kind.KILL),
            Feature.PAUSE,
            List.of(Fault.Kind.PAUSE),
            Feature.NETWORK_FAULTS,
            List.of(Fault.Kind.PARTITION, Fault.Kind.ONE_WAY, Fault.Kind.LINK, Fault.Kind.LINK_ONE_WAY),
            Feature.FILE_DAMAGE,
            List.of(Fault.Kind.FILE_DAMAGE),
            Feature.WRONG_DISK,
            List.of(Fault.Kind.FOREIGN_LOGS, Fault.Kind.EMPTIED_LOGS, Fault.Kind.OLDER_DIRECTORY),
            Feature.DISK_FAULTS,
            List.of(Fault.Kind.DISK_HANGS, Fault.Kind.DISK_FAILS, Fault.Kind.DISK_FULL, Fault.Kind.POWER_LOSS),
            Feature.STORE_OUTAGE,
            List.of(Fault.Kind.STORE_DOWN, Fault.Kind.STORE_HANGS, Fault.Kind.STORE_DENIES)));

    private final Workload workload;
    private final Sites sites;
    private final Operator operator;
    private final Switches switches;
    private final Inspector inspector;
    private final QueueTrials trials;

    CombinedRun(Workload workload, Path directory) throws IOException {
        this.workload = workload;
        sites = new Sites(workload, directory);
        operator = new Operator(workload, sites);
        switches = new Switches(workload, sites, operator);
        inspector = new Inspector(workload, sites);
        trials = new QueueTrials(
                workload, () -> sites.primary().brokers, () -> sites.primary().client());
        sites.faults.copyLogTo(line -> workload.history.add(new Note(line)));
    }

    /**
     * Fills the workload's history.
     *
     * @param isSkipped the violations for whose resolution the drain does not wait
     */
    void run(long faultMillis, long gapMillisMax, Predicate<Violation> isSkipped) throws Exception {
        ClientThread sampler = new ClientThread(workload, "metrics", thread -> {
            if (thread.pause(8_000)) {
                inspector.sampleMechanisms();
            }
        });
        try {
            sites.first.brokers.startAll();
            operator.setUp();
            trials.setUp();
            List<SwitchKind> order = switches.planned();
            switches.prepareStandby(order);
            for (int epoch = 0; epoch <= order.size(); epoch++) {
                List<SwitchKind> remaining = order.subList(epoch, order.size());
                try (Clients clients = new Clients(
                        workload,
                        sites.primary().brokers,
                        epoch == 0 ? "the start" : order.get(epoch - 1).name())) {
                    if (epoch == 0) {
                        injectFaults(clients, faultMillis, gapMillisMax);
                    } else {
                        continueAfterSwitch(remaining);
                    }
                    describeTopics(isSkipped);
                    if (remaining.isEmpty()) {
                        finish(clients, isSkipped);
                    } else {
                        sites.faults.log("switch: " + remaining.get(0));
                        clients.burstWithin(2 * BETWEEN_SWITCHES_MILLIS);
                        switches.perform(remaining.get(0), clients);
                    }
                }
            }
        } finally {
            sampler.requestStop();
            inspector.readLogs();
        }
    }

    private void injectFaults(Clients clients, long millis, long gapMillisMax) throws Exception {
        List<Feature> selected =
                FAULTS.keySet().stream().filter(workload.plan::has).toList();
        List<Fault> faults = FaultPlan.oneOfEach(
                selected.stream()
                        .map(feature -> FAULTS.getOrDefault(feature, List.of()))
                        .toList(),
                workload.plan.random("fault plan"),
                millis);
        try (Load probe = new Load(sites.first.brokers.addresses(), Sites.REPLICAS, Sites.REPLICAS)) {
            sites.faults.startClock();
            probe.start(PROBES_PER_SECOND);
            clients.burstWithin(millis);
            whileOperating(() -> sites.faults.inject(faults, millis, () -> {}));
            sites.faults.awaitRecovery(probe);
            double gapMillis = sites.faults.reportAvailability(probe, PROBES_PER_SECOND);
            if (gapMillis > gapMillisMax) {
                workload.fail(
                        Rule.HEALTH, "unavailable for %.1f s with a connected majority".formatted(gapMillis / 1e3));
            }
        } finally {
            sites.faults.problems().forEach(problem -> workload.fail(Rule.HEALTH, problem));
        }
        operator.catchUp();
        sites.first.awaitReplicated();
        inspector.sampleMechanisms();
        // An outage of the store counts only if a request has met it.
        selected.stream()
                .filter(feature -> feature != Feature.STORE_OUTAGE
                        && faults.stream()
                                .anyMatch(fault ->
                                        FAULTS.getOrDefault(feature, List.of()).contains(fault.kind())))
                .forEach(workload::exercised);
    }

    private void continueAfterSwitch(List<SwitchKind> remaining) throws Exception {
        sites.faults.log("the clients continue on " + sites.primary());
        Await.untilAsserted(inspector::describeTopics);
        new Readers(workload, sites.primary().client()).scanAll("the scan after the switch", true);
        switches.prepareStandby(remaining);
        if (!remaining.isEmpty()) {
            whileOperating(() -> Thread.sleep(BETWEEN_SWITCHES_MILLIS));
        }
    }

    /** The broker that responds may not have the last change yet, so a mismatch counts only after the timeout. */
    private void describeTopics(Predicate<Violation> isSkipped) throws InterruptedException {
        for (long start = System.nanoTime(); System.nanoTime() - start < Await.TIMEOUT.toNanos(); ) {
            Await.untilAsserted(inspector::describeTopics);
            if (Model.checkLastEpoch(workload.history.events()).stream()
                    .filter(violation -> violation.rule() == Rule.SETTINGS)
                    .allMatch(isSkipped)) {
                return;
            }
            Thread.sleep(CHECK_INTERVAL_MILLIS);
        }
    }

    private void whileOperating(Await.Attempt period) throws Exception {
        ClientThread thread = new ClientThread(workload, "operator", operator::operate);
        try {
            period.run();
        } finally {
            thread.requestStop();
        }
        thread.awaitStopped(System.nanoTime() + Await.TIMEOUT.toNanos());
    }

    private void finish(Clients clients, Predicate<Violation> isSkipped) throws InterruptedException {
        sites.faults.log("the calm period begins");
        workload.beginCalm();
        long calmAt = workload.history.now();
        ClientThread healthyTenant = clients.startHealthyTenant();
        trials.start();
        clients.burstWithin(CALM_MILLIS / 3);
        clients.writeIdleTopicsAndInvalidRecords();
        Thread.sleep(Math.max(0, CALM_MILLIS - (workload.history.now() - calmAt) / 1_000));
        Await.until("each writer succeeds", () -> workload.notExercisedSince(calmAt, WRITERS), List::isEmpty);
        inspector.sampleMechanisms();
        clients.stopWriters();
        sites.faults.log("the writers have stopped");
        Await.untilNotThrown(
                "the scheduler responds",
                MillraceException.class,
                () -> Await.until("all scheduled messages are finished", this::scheduledMessages, List::isEmpty));

        new Readers(workload, sites.primary().client()).scanAll("the last scan", true);
        if (workload.plan.has(Feature.PASSIVATION)) {
            Await.until(IdleTopics.TRIMMED + " is passive", () -> inspector.isPassive(IdleTopics.TRIMMED));
        }
        trials.await();
        sites.faults.log("the trials of deletion and starvation have ended");
        requireCases();
        drain(clients, isSkipped, healthyTenant);
        sites.faults.log("the trial of capacity begins");
        trials.runCapacityTrial();
        Await.untilAsserted(inspector::describeTopics);
    }

    private void requireCases() {
        History history = workload.history;
        Stream.of(Lookup.values()).forEach(lookup -> history.add(new Required(Rule.REPORTED_STATE, lookup.name(), 1)));
        Workload.GROUPS.stream()
                .filter(workload.plan::has)
                .forEach(group -> history.add(new Required(Rule.REPORTED_STATE, group.name(), 1)));
        if (workload.plan.has(Feature.PIPELINE) && workload.plan.has(Feature.ABORTS)) {
            history.add(new Required(Rule.EXACTLY_ONCE, OffsetsAborted.SUBJECT, 1));
        }
        if (workload.plan.has(Feature.PRIORITIES, Feature.FAIRNESS)) {
            Workload.QUEUES.stream()
                    .filter(workload.plan::has)
                    .forEach(group ->
                            history.add(new Required(Rule.FAIRNESS, Workload.groupOf(group), FAIRNESS_CASES_MIN)));
        }
    }

    private List<ScheduledMessage> scheduledMessages() {
        return workload.plan.has(Feature.DELAYS, Feature.HALF_MESSAGES)
                ? Workload.TOPICS.stream()
                        .flatMap(topic -> sites.primary().client().scheduler().list(topic, 3).stream())
                        .toList()
                : List.of();
    }

    /**
     * Waits until the model expects nothing more, or until the list of what it expects has stopped changing. The healthy
     * tenant keeps writing while a backlog shrinks, because that is when it can be held up.
     */
    private void drain(Clients clients, Predicate<Violation> isSkipped, ClientThread healthyTenant)
            throws InterruptedException {
        Set<List<Violation>> earlier = new HashSet<>();
        int backlog = Integer.MAX_VALUE;
        int contests = 0;
        for (long progressNanos = System.nanoTime(); ; ) {
            boolean isWriting = healthyTenant.isAlive();
            Await.untilAsserted(inspector::describeLags);
            Await.untilAsserted(inspector::listTopics);
            Await.untilAsserted(inspector::searchFiles);
            clients.lookUpAllOffsets();
            List<Timed<Event>> events = workload.history.events();
            List<Violation> pending = Model.checkLastEpoch(events).stream()
                    .filter(Violation::pending)
                    .toList();
            if (pending.size() < SMALL_BACKLOG || pending.size() >= backlog) {
                healthyTenant.requestStop();
            }
            backlog = pending.size();
            boolean hasChanged = earlier.add(pending);
            if (hasChanged) {
                progressNanos = System.nanoTime();
            }
            boolean isDone = !isWriting
                    && (pending.isEmpty() || (!hasChanged && pending.stream().allMatch(isSkipped)));
            if (isDone || System.nanoTime() - progressNanos > STALL_NANOS) {
                workload.history.add(new Finished(events.size()));
                return;
            }
            Set<Rule> open = pending.stream().map(Violation::rule).collect(Collectors.toSet());
            // A second backlog could fill a group's memory, and fairness is not promised then.
            if (open.contains(Rule.FAIRNESS) && !open.contains(Rule.QUEUE_PROGRESS) && contests < CONTESTS_MAX) {
                contests++;
                sites.faults.log("healthy jobs compete with a backlog");
                clients.runContest();
            }
            if (open.contains(Rule.COMPACTION) && workload.plan.has(Feature.COMPACTION)) {
                new Readers(workload, sites.primary().client()).scanAll("the scan for superseded records", true);
            }
            Thread.sleep(CHECK_INTERVAL_MILLIS);
        }
    }

    @Override
    public void close() throws IOException {
        trials.close();
        sites.close();
    }
}
