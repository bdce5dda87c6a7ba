package io.millrace.cluster.combined;

import static io.millrace.cluster.OperatorCalls.listReassignments;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TopicDescription;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.combined.client.Workload;
import io.millrace.cluster.combined.model.Event.Note;
import io.millrace.testing.Await;
import io.millrace.testing.CommandWords;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** One cluster of a run, with the operator's client. */
final class Site implements AutoCloseable {
    final ProcessCluster brokers;
    private final Workload workload;
    private final String name;
    private volatile MillraceClient client;

    Site(Workload workload, String name, ProcessCluster brokers) {
        this.workload = workload;
        this.name = name;
        this.brokers = brokers;
        this.client = brokers.client();
    }

    MillraceClient client() {
        return client;
    }

    /** A recovered cluster has a new id, which the old client would refuse. */
    void reconnect() {
        client.close();
        client = brokers.client();
    }

    int size() {
        return brokers.addresses().size();
    }

    List<Integer> ids() {
        return IntStream.rangeClosed(1, size()).boxed().toList();
    }

    String asSource() {
        return "--from=" + String.join(",", brokers.addresses());
    }

    /** Runs a command of the CLI, and records its output. The extra arguments may contain spaces. */
    ProcessCluster.Result tryRun(String command, Object... extra) {
        String[] arguments = Stream.concat(
                        Stream.of(CommandWords.split(command)), Stream.of(extra).map(Object::toString))
                .toArray(String[]::new);
        ProcessCluster.Result result = brokers.administer(arguments);
        workload.history.add(new Note(name + ": " + String.join(" ", arguments) + ": " + result));
        return result;
    }

    /** Runs a command that must succeed. */
    void run(String command, Object... extra) {
        ProcessCluster.Result result = tryRun(command, extra);
        if (result.exitCode() != 0) {
            throw new AssertionError("'" + command + "' has failed on " + name + ": " + result.err());
        }
    }

    /** Waits until all replicas are in sync and in place. */
    void awaitReplicated() {
        ids().forEach(brokers::awaitReady);
        Await.untilAsserted(() -> {
            List<Object> problems = new ArrayList<>(listReassignments(client));
            for (TopicDescription topic : client.admin().listTopics(true)) {
                client.admin().describeTopic(topic.name()).partitions().stream()
                        .filter(partition -> partition.leader().isEmpty()
                                || partition.inSyncReplicas().size() < Math.min(size(), Sites.REPLICAS))
                        .forEach(partition -> problems.add(topic.name() + " " + partition));
            }
            if (!problems.isEmpty()) {
                throw new AssertionError(name + " is not fully replicated: " + problems);
            }
        });
    }

    @Override
    public String toString() {
        return name;
    }

    @Override
    public void close() {
        brokers.close();
        client.close();
    }
}
