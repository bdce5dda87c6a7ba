package io.millrace.cluster.combined.client;

import static io.millrace.cluster.combined.client.TrialClient.positionOf;

import io.millrace.cluster.combined.client.Protocol.Lease;
import io.millrace.cluster.combined.client.Protocol.Worker;
import io.millrace.cluster.combined.model.Event.Action;
import io.millrace.cluster.combined.model.Event.Available;
import io.millrace.cluster.combined.model.Event.Received;
import io.millrace.cluster.combined.model.Event.Required;
import io.millrace.cluster.combined.model.Position;
import io.millrace.cluster.combined.model.Rule;
import io.millrace.cluster.combined.plan.Feature;
import io.millrace.testing.Await;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

/** The trials in which an SQS worker must get the available jobs. Each ends as soon as its rule is met or broken. */
final class DeliveryTrials {
    private static final String RETRIED = "trial-retried";
    private static final String ABANDONED = "trial-abandoned";
    private static final String BUSY = "trial-busy";

    private static final int HEALTHY_BACKLOG = 5;
    private static final int FIRST_DELIVERIES_MIN = 2 * HEALTHY_BACKLOG;
    private static final int RETRIES_MIN = 3;

    /** With this time for each job, the lease of a lost response expires before the job counts as starved. */
    private static final long JOB_MILLIS = 2L * Workload.LEASE_MILLIS / Received.OVERTAKES_MAX;

    /** Enough that several share a coordinator with the busy queue. */
    private static final int ABANDONED_GROUPS = 6;

    /** With fewer keys than its read-ahead, a group looks through its whole backlog for more. */
    private static final int ABANDONED_KEYS = 25;

    /** As many as one coordinator of the test can track. */
    private static final int ABANDONED_JOBS = 600;

    private static final int BLOCKED_JOBS = 200;

    /** Several times what a group can hold while its coordinator's memory is used up. */
    private static final int IN_FLIGHT_MIN = 100;

    /** The surplus allows for lost responses. */
    private static final int INDEPENDENT_JOBS = IN_FLIGHT_MIN + 5 * SqsWorker.BATCH_MAX;

    private final TrialClient trial;

    DeliveryTrials(TrialClient trial) {
        this.trial = trial;
    }

    /** The oldest job always fails and is visible again at once. A new healthy job replaces each finished one. */
    void retryForever() throws InterruptedException {
        trial.history().add(new Required(Rule.QUEUE_STARVATION, Available.FIRST_DELIVERIES, FIRST_DELIVERIES_MIN));
        trial.history().add(new Required(Rule.QUEUE_STARVATION, Available.RETRIES, RETRIES_MIN));
        trial.createTopic(RETRIED, Map.of());
        trial.configureGroup(RETRIED, Map.of("defaults", "sqs", "lease.ms", Integer.toString(Workload.LEASE_MILLIS)));
        Position bad = trial.write(RETRIED, List.of("bad")).getFirst();
        writeAvailable(RETRIED, HEALTHY_BACKLOG);
        Set<Position> finished = new HashSet<>();
        int failures = 0;
        try (Worker worker = trial.sqsWorker(RETRIED, 1)) {
            for (int polls = 0;
                    polls < 2 * Received.OVERTAKES_MAX
                            && (finished.size() < FIRST_DELIVERIES_MIN || failures <= RETRIES_MIN);
                    polls++) {
                for (Lease lease : receive(RETRIED, worker)) {
                    Thread.sleep(JOB_MILLIS);
                    boolean fails = positionOf(lease).equals(bad);
                    var _ = lease.settle().apply(fails ? Action.RELEASE : Action.ACKNOWLEDGE);
                    Await.untilAsserted(worker::flush);
                    if (fails) {
                        failures++;
                        trial.history().add(new Available(RETRIED, bad, true));
                    } else if (finished.add(positionOf(lease))) {
                        writeAvailable(RETRIED, 1);
                    }
                }
            }
        }
    }

    /** A worker takes jobs from behind a blocked message group, and finishes none. */
    void holdManyJobs() {
        if (trial.workload().plan.has(Feature.ABANDONED_GROUPS)) {
            abandonGroups();
        }
        trial.createTopic(BUSY, Map.of());
        trial.configureGroup(BUSY, Map.of("defaults", "sqs", "ordering", "key", "lease.ms", "3600000"));
        trial.write(BUSY, Collections.nCopies(BLOCKED_JOBS, "blocked"));
        Set<Position> waiting = new HashSet<>(writeAvailable(BUSY, INDEPENDENT_JOBS));
        try (Worker worker = trial.sqsWorker(BUSY, SqsWorker.BATCH_MAX)) {
            int emptyResponses = 0;
            while (INDEPENDENT_JOBS - waiting.size() < IN_FLIGHT_MIN && emptyResponses <= Received.EMPTY_MAX) {
                List<Lease> leases = receive(BUSY, worker);
                leases.forEach(lease -> waiting.remove(positionOf(lease)));
                emptyResponses = leases.isEmpty() ? emptyResponses + 1 : 0;
            }
        }
    }

    /** The busy queue then waits until their coordinator notices that the consumers are gone, and frees memory. */
    private void abandonGroups() {
        trial.createTopic(ABANDONED, Map.of());
        trial.write(
                ABANDONED,
                IntStream.range(0, ABANDONED_JOBS)
                        .mapToObj(job -> Integer.toString(job % ABANDONED_KEYS))
                        .toList());
        for (int i = 0; i < ABANDONED_GROUPS; i++) {
            String group = ABANDONED + "-" + i;
            trial.configureGroup(group, Map.of("ordering", "key"));
            try (Worker worker = trial.nativeWorker(group, ABANDONED)) {
                Await.until(group + " delivers a job", () -> !worker.poll().isEmpty());
            }
        }
        trial.workload().exercised(Feature.ABANDONED_GROUPS);
    }

    private List<Position> writeAvailable(String queue, int jobs) {
        List<Position> written = trial.write(
                queue, IntStream.range(0, jobs).mapToObj(Integer::toString).toList());
        written.forEach(job -> trial.history().add(new Available(queue, job, false)));
        return written;
    }

    private List<Lease> receive(String queue, Worker worker) {
        List<Lease> leases = Await.untilReturned(worker::poll);
        trial.history()
                .add(new Received(
                        queue, leases.stream().map(TrialClient::positionOf).toList()));
        return leases;
    }
}
