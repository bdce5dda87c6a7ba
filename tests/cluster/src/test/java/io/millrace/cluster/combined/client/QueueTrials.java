package io.millrace.cluster.combined.client;

import io.millrace.client.MillraceClient;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.combined.model.Event.Required;
import io.millrace.cluster.combined.model.Rule;
import io.millrace.testing.Await;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;

/**
 * The scripted situations that random clients rarely create: readers that lag behind a
 * queue, a job that fails forever, and abandoned groups. They use topics of their own, and the model judges them.
 */
public final class QueueTrials implements AutoCloseable {
    private final Workload workload;
    private final DeletionTrials deletion;
    private final DeliveryTrials delivery;
    private final List<Thread> threads = new CopyOnWriteArrayList<>();

    /** The suppliers return the current primary cluster, and a client of it. */
    public QueueTrials(Workload workload, Supplier<ProcessCluster> cluster, Supplier<MillraceClient> client) {
        this.workload = workload;
        TrialClient trial = new TrialClient(workload, cluster, client);
        deletion = new DeletionTrials(trial);
        delivery = new DeliveryTrials(trial);
    }

    /** Creates the state that must survive the faults and switches. */
    public void setUp() {
        deletion.placeReaders();
    }

    /** Starts the trials that run beside the other clients in the calm period. */
    public void start() {
        List.of(DeletionTrials.FAN_OUT, DeletionTrials.LATE_GROUP)
                .forEach(topic -> workload.history.add(new Required(Rule.QUEUE_DELETION, topic, 1)));
        start("the trial of lagging readers", deletion::advanceReaders);
        start("the trial of a late group", deletion::startGroupLate);
        start("the trial of retries", delivery::retryForever);
    }

    private void start(String name, Await.Attempt trial) {
        threads.add(Thread.ofPlatform().name(name).daemon().start(() -> {
            try {
                trial.run();
            } catch (Exception | AssertionError e) {
                workload.fail(Rule.HEALTH, name + " could not continue" + ClientThread.describe(e));
            }
        }));
    }

    /** Waits until the started trials have ended. Each of their steps has a timeout. */
    public void await() throws InterruptedException {
        for (Thread thread : threads) {
            thread.join();
        }
    }

    /** Call it when the other queues are empty. A queue that has workers and a backlog may use the memory too. */
    public void runCapacityTrial() {
        delivery.holdManyJobs();
    }

    @Override
    public void close() {
        threads.forEach(Thread::interrupt);
    }
}
