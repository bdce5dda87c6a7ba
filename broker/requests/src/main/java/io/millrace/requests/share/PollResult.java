package io.millrace.requests.share;

import java.util.List;

/**
 * The result of {@link ShareApi#poll}.
 *
 * @param member the holder of the leases, whose random id no other poll has
 * @param deliveries each record is a {@code MessageReader.Found}. The messages of one key are in order.
 */
public record PollResult(ShareSubscriber member, List<Delivery> deliveries) {}
