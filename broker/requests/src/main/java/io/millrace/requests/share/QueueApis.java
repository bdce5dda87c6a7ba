package io.millrace.requests.share;

import io.millrace.requests.group.GroupApi;

/** The operations of work queues, as the listeners see them. Thread-safe. */
public record QueueApis(
        ShareApi shares,
        ReceiveApi streams,
        ShareAdminApi admin,
        ShareOffsetsApi offsets,
        DeadLetterApi deadLetters,
        ShareBackupApi backups) {
    public static QueueApis create(ShareBackend backend, GroupApi groups) {
        ShareApi shares = new ShareApi(backend);
        return new QueueApis(
                shares,
                new ReceiveApi(shares),
                new ShareAdminApi(backend),
                new ShareOffsetsApi(backend, groups),
                new DeadLetterApi(backend),
                new ShareBackupApi(backend));
    }
}
