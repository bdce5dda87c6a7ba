package io.millrace.requests.share;

import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * The arguments of {@link ShareApi#poll}.
 *
 * @param messagesMax at least 1
 * @param bytesMax the limit for the uncompressed records, which the first record may exceed; the broker may lower it
 * @param waitMillis how long to wait if no message is available; the caller's timeout also limits it
 * @param leaseMillis from 0 to 12 hours, or empty for the group's {@code lease.ms}. With 0, the messages are available
 *     again at once, and the delivery counts.
 * @param newGroupSettings the settings of the group, if it does not exist yet. The caller needs no right to configure
 *     the group, so only {@code defaults} and {@code ordering} are allowed.
 * @param attemptId lets the caller repeat a poll whose result it has lost. A poll with the same id gets the same
 *     messages while their leases last, unless one was renewed. It is ignored below feature level 7.
 */
public record PollRequest(
        String group,
        String topic,
        int messagesMax,
        int bytesMax,
        long waitMillis,
        OptionalInt leaseMillis,
        Map<String, String> newGroupSettings,
        Optional<String> attemptId) {
    public PollRequest {
        newGroupSettings = Map.copyOf(newGroupSettings);
    }
}
