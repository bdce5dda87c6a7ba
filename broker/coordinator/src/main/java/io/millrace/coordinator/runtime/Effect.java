package io.millrace.coordinator.runtime;

import io.millrace.common.net.ClientText;
import java.util.function.LongFunction;

/**
 * Work that a state machine requests outside its own log, such as a write to another partition.
 *
 * <p>The runtime passes it to {@link CoordinatorType#perform} only after the records of its {@link StateChange} and all
 * earlier ones are committed, unless it {@link #isReadOnly}. It retries a failed attempt until the state machine is discarded. Effects are not stored,
 * so a newly loaded state machine must request the unfinished ones again, and an effect must be safe to repeat.
 */
public interface Effect {
    /** The outcome of an attempt, for {@link CoordinatorStateMachine#effectEnded}. It never leaves its broker. */
    interface Result {}

    /** Returns the tenant that pays for the work: a principal, or the group or topic if there is none. */
    default String tenant() {
        return "";
    }

    /** Returns a value that is equal for all attempts at the same work. Its text must be the same on all brokers. */
    default Object retryKey() {
        return this;
    }

    /** Returns the number of records to report to operators while the effect fails. */
    default int recordCount() {
        return 0;
    }

    /** Describes the record with an index below {@link #recordCount}. All records have the same topic. */
    default Description describe(int index, LongFunction<String> topicNames) {
        throw new IndexOutOfBoundsException(index);
    }

    /** Returns whether the effect changes nothing, so that it may start before its decision is committed. */
    default boolean isReadOnly() {
        return false;
    }

    /** Returns whether the effect mostly waits, without memory. It then takes no slot from the others. */
    default boolean isLongPoll() {
        return false;
    }

    /** Returns whether the effect writes messages of users. They take memory, and an operator may skip them. */
    default boolean writesMessages() {
        return false;
    }

    /**
     * A record of an effect, with the fields of {@code StalledWrite} in {@code admin.proto}.
     *
     * @param topic the topic that the record belongs to
     */
    record Description(String kind, String owner, String topic, String source, String target) {
        public Description {
            owner = ClientText.escape(owner);
            target = ClientText.escape(target, 300);
        }
    }
}
