package io.millrace.requests.share;

import io.millrace.requests.backlog.BacklogReader;
import io.millrace.requests.group.GroupApi;
import io.millrace.requests.scheduler.SchedulerApi;
import java.util.concurrent.Executor;

/**
 * The operations of work queues, as the listeners see them. Thread-safe.
 *
 * @param executor for a listener that starts an operation when another completes, which can be on a router's thread
 */
public record QueueApis(
        ShareApi shares,
        ReceiveApi streams,
        ShareAdminApi admin,
        ShareOffsetsApi offsets,
        DeadLetterApi deadLetters,
        DeadLetterTaskApi deadLetterTasks,
        ShareBackupApi backups,
        Executor executor) {
    public static QueueApis create(
            ShareBackend backend, GroupApi groups, SchedulerApi scheduler, BacklogReader backlogs) {
        ShareApi shares = new ShareApi(backend, new LeaseDrain());
        ShareAdminApi admin = new ShareAdminApi(backend, backlogs);
        DeadLetterTaskApi tasks = new DeadLetterTaskApi(backend, admin);
        return new QueueApis(
                shares,
                new ReceiveApi(shares),
                admin,
                new ShareOffsetsApi(backend, groups, scheduler),
                new DeadLetterApi(backend, tasks),
                tasks,
                new ShareBackupApi(backend),
                backend.executor());
    }
}
