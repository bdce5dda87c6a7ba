package io.millrace.coordinator.runtime;

import io.millrace.node.capacity.Capacity;
import io.millrace.protocol.TopicName;
import java.util.List;
import java.util.Locale;

/**
 * A kind of coordinator state in the pool of replicated state. What existing clients need is of another kind than what
 * piles up, so that it still has memory when the other is refused (docs/dev/coordinators.md#memory).
 */
public enum StateKind {
    /** Consumer groups, with their committed offsets. */
    CONSUMER_GROUP,
    /** The members of consumer groups and share groups, with their assignments and waiting requests. */
    GROUP_MEMBER,
    /** The last marker of each producer in a group. */
    TRANSACTION_MARKER,
    TRANSACTIONAL_ID,
    /** Transactions in progress, with their pending offsets. */
    OPEN_TRANSACTION,
    /** Share groups, with their settings and positions. */
    SHARE_GROUP,
    /** The tracked messages and the receipts of share groups. Most of them are optional state. */
    SHARE_MESSAGE,
    SCHEDULER,
    ROUTE,
    ROUTE_WRITE,
    SCHEMA;

    private final String label = name().toLowerCase(Locale.ROOT) + "_bytes";

    /** Returns the name in metrics and error messages, such as {@code group_member_bytes}. */
    public String label() {
        return label;
    }

    /** Returns an empty capacity in bytes. It has no limit until the runtime has joined it to the pool. */
    public Capacity newCapacity() {
        return Capacity.ofBytes(label);
    }

    /** Returns the kinds that the coordinators of a topic have. The first one stands for all state without a kind. */
    static List<StateKind> of(String topic) {
        return switch (topic) {
            case TopicName.TRANSACTIONS -> List.of(TRANSACTIONAL_ID, OPEN_TRANSACTION);
            case TopicName.SHARES -> List.of(SHARE_GROUP, GROUP_MEMBER, SHARE_MESSAGE);
            case TopicName.SCHEDULER -> List.of(SCHEDULER);
            case TopicName.ROUTES -> List.of(ROUTE, ROUTE_WRITE);
            case TopicName.SCHEMAS -> List.of(SCHEMA);
            default -> List.of(CONSUMER_GROUP, GROUP_MEMBER, OPEN_TRANSACTION, TRANSACTION_MARKER);
        };
    }
}
