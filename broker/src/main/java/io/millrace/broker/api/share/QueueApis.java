package io.millrace.broker.api.share;

/** The operations of work queues, as the listeners see them. Thread-safe. */
public record QueueApis(
        ShareApi shares, ReceiveApi streams, ShareAdminApi admin, DeadLetterApi deadLetters, ShareBackupApi backups) {
    public static QueueApis create(ShareBackend backend) {
        ShareApi shares = new ShareApi(backend);
        return new QueueApis(
                shares,
                new ReceiveApi(backend.access(), shares),
                new ShareAdminApi(backend),
                new DeadLetterApi(backend),
                new ShareBackupApi(backend));
    }
}
