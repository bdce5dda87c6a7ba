package io.millrace.coordinator.share.redrive;

import io.millrace.coordinator.format.StoredDeadLetterTask;
import io.millrace.coordinator.format.StoredShareGroup;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.v1.DeadLetterTask;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/** The stored tasks of one group, oldest first. They are a part of its header. */
record TaskTable(ShareGroupState state) {
    /** SQS lists as many. A new task replaces the oldest one that has ended. */
    static final int TASKS_MAX = 10;

    static boolean isActive(StoredDeadLetterTask task) {
        DeadLetterTask.Status status = task.getSummary().getStatus();
        return status == DeadLetterTask.Status.RUNNING || status == DeadLetterTask.Status.CANCELLING;
    }

    /** Records a failure, unless the task already has one. */
    static void addFailure(StoredDeadLetterTask.Builder task, DeadLetterTask.Failure failure, String reason) {
        if (task.getSummary().getFailure() == DeadLetterTask.Failure.NO_FAILURE) {
            task.getSummaryBuilder().setFailure(failure).setFailureReason(reason);
        }
    }

    static void addFinished(StoredDeadLetterTask.Builder task, long count) {
        task.getSummaryBuilder().setFinished(task.getSummary().getFinished() + count);
    }

    List<StoredDeadLetterTask> all() {
        return state.header().getTasksList();
    }

    Optional<StoredDeadLetterTask> find(String id) {
        return all().stream().filter(it -> it.getSummary().getId().equals(id)).findFirst();
    }

    /** Adds a task. Fewer than {@link #TASKS_MAX} must be active. */
    void add(StoredDeadLetterTask.Builder task) {
        StoredShareGroup.Builder header = state.header().toBuilder();
        if (all().size() >= TASKS_MAX) {
            header.removeTasks(IntStream.range(0, all().size())
                    .filter(i -> !isActive(all().get(i)))
                    .findFirst()
                    .orElseThrow());
        }
        state.write(header.addTasks(task));
    }

    /** Changes a task, if there is one with this id. */
    void update(String id, Consumer<StoredDeadLetterTask.Builder> change) {
        find(id).ifPresent(task -> {
            StoredShareGroup.Builder header = state.header().toBuilder();
            change.accept(header.getTasksBuilder(all().indexOf(task)));
            state.write(header);
        });
    }
}
