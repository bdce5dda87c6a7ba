package io.millrace.cli.records;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.v1.CancelDeadLetterTaskRequest;
import io.millrace.protocol.v1.DeadLetterTask;
import io.millrace.protocol.v1.ListDeadLetterTasksRequest;
import io.millrace.protocol.v1.ListDeadLetterTasksResponse;
import io.millrace.protocol.v1.QueueServiceGrpc;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace dlq} commands for the tasks of a dead-letter queue. */
final class DeadLetterTaskCommands {
    private static final long POLL_MILLIS = 200;

    private DeadLetterTaskCommands() {}

    @Command(
            name = "tasks",
            mixinStandardHelpOptions = true,
            description = "List the latest redrives and purges of a dead-letter queue.")
    static final class ListTasks extends ClientCommand {
        @Parameters(paramLabel = "QUEUE", description = "Dead-letter queue.")
        private String queue = "";

        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListTasks(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            ListDeadLetterTasksResponse listed = list(client, queue);
            Table table = new Table("ID", "STARTED", "FROM", "TO", "STATUS", "FINISHED", "SKIPPED", "FAILURE");
            for (DeadLetterTask task : listed.getTasksList()) {
                String destination = task.getDestination().isEmpty() ? "(source)" : task.getDestination();
                table.row(
                        task.getId(),
                        Instant.ofEpochMilli(task.getStartedMillis()).truncatedTo(ChronoUnit.SECONDS),
                        task.getTopic().isEmpty() ? "(all)" : task.getTopic(),
                        task.getPurge() ? "(purge)" : destination,
                        task.getStatus(),
                        task.getFinished(),
                        task.getSkipped(),
                        task.getFailureReason().isEmpty() ? "-" : task.getFailureReason());
            }
            console.print(json ? Json.line(listed) : table.toString());
        }
    }

    @Command(
            name = "cancel",
            mixinStandardHelpOptions = true,
            description = "Stop a redrive or a purge of a dead-letter queue. The remaining dead letters stay there.")
    static final class Cancel extends ClientCommand {
        @Parameters(index = "0", paramLabel = "QUEUE", description = "Dead-letter queue.")
        private String queue = "";

        @Parameters(index = "1", paramLabel = "TASK", description = "ID of the task, as printed by 'dlq tasks'.")
        private String id = "";

        Cancel(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request = CancelDeadLetterTaskRequest.newBuilder()
                    .setDeadLetterTopic(queue)
                    .setId(id);
            DeadLetterTask task = client.call(QueueServiceGrpc.getCancelDeadLetterTaskMethod(), request.build());
            console.print("cancelled task " + id + " after " + letters(task.getFinished()) + "\n");
        }
    }

    private static ListDeadLetterTasksResponse list(MillraceClient client, String queue) {
        var request = ListDeadLetterTasksRequest.newBuilder().setDeadLetterTopic(queue);
        return client.call(QueueServiceGrpc.getListDeadLetterTasksMethod(), request.build());
    }

    /** Waits for the end of a task, and prints its result. Throws if the task has failed or was cancelled. */
    static void await(MillraceClient client, Console console, DeadLetterTask started) {
        String queue = started.getDeadLetterTopic();
        DeadLetterTask task = started;
        while (task.getStatus() == DeadLetterTask.Status.RUNNING
                || task.getStatus() == DeadLetterTask.Status.CANCELLING) {
            pause();
            task = list(client, queue).getTasksList().stream()
                    .filter(it -> it.getId().equals(started.getId()))
                    .findFirst()
                    .orElseThrow(() -> new CliException(queue + " no longer has the task " + started.getId()));
        }
        String destination = task.getDestination().isEmpty() ? task.getTopic() : task.getDestination();
        console.print(
                task.getPurge()
                        ? "purged " + letters(task.getFinished()) + " from " + queue + "\n"
                        : "moved " + letters(task.getFinished()) + " from " + queue + " to " + destination + "\n");
        if (task.getSkipped() > 0) {
            console.warn(List.of("skipped " + letters(task.getSkipped()) + " in flight at workers of " + queue
                    + "; repeat the command when they are visible again"));
        }
        if (task.getStatus() == DeadLetterTask.Status.FAILED) {
            throw new CliException("some dead letters are still in " + queue + ": " + task.getFailureReason());
        } else if (task.getStatus() == DeadLetterTask.Status.CANCELLED) {
            throw new CliException("the task was cancelled, so some dead letters may still be in " + queue);
        }
    }

    private static void pause() {
        try {
            Thread.sleep(POLL_MILLIS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new CliException("interrupted; the task continues, see `millrace dlq tasks`");
        }
    }

    private static String letters(long count) {
        return Text.count(count, "dead letter", "dead letters");
    }
}
