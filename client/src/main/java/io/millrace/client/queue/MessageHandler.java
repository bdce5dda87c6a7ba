package io.millrace.client.queue;

/**
 * The code that {@link QueueConsumer#process} runs for each message. Unless the handler settles the message itself, for
 * example with {@link QueueMessage#reject}, the outcome is as follows:
 *
 * <ul>
 *   <li>If the handler returns, the message is acknowledged.
 *   <li>If it throws, the message is released for a retry, with the exception as the reason. This includes every
 *       {@link Error}, because a message that stopped this consumer would then stop all others in turn.
 *   <li>If it exceeds {@link QueueSettings#processingTimeout}, the message is released for a retry and the thread is
 *       interrupted. The handler's result is ignored. Its worker takes no other message until it returns.
 * </ul>
 *
 * <p>The thread is also interrupted when the lease is lost, for example because an outage has prevented its renewal for
 * the group's {@code lease.ms}. Otherwise the handler could overlap with those of later messages with the same key.
 */
@FunctionalInterface
public interface MessageHandler {
    /**
     * Handles one message. Several workers may call this method concurrently.
     *
     * @param message the leased message
     * @throws Exception to retry the message after the group's backoff
     */
    void handle(QueueMessage message) throws Exception;
}
