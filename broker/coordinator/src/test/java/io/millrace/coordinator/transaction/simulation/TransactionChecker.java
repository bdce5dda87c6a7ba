package io.millrace.coordinator.transaction.simulation;

import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * The properties of transactions. It compares the producers' requests and responses with what the consumers see, and
 * knows nothing of markers, epochs or transaction numbers.
 */
final class TransactionChecker {
    /** A violated property, as opposed to a crash of the simulation. */
    static final class Violation extends RuntimeException {
        private static final long serialVersionUID = 1;

        Violation(String message) {
            super(message);
        }
    }

    enum Outcome {
        OPEN,
        COMMIT_REQUESTED,
        COMMITTED,
        ABORTED
    }

    /** A transaction as its producer knows it. Its parts are its records and its offset, each with a unique name. */
    static final class Attempt {
        final String transactionalId;
        private final List<String> parts = new ArrayList<>();
        private Outcome outcome = Outcome.OPEN;

        private Attempt(String transactionalId) {
            this.transactionalId = transactionalId;
        }
    }

    static final String NOT_IN_A_TRANSACTION = "plain";

    private final List<Attempt> attempts = new ArrayList<>();
    private final Map<String, Attempt> byPart = new HashMap<>();
    private final Set<String> visible = new HashSet<>();
    private final Map<PartitionKey, Long> processed = new HashMap<>();

    Attempt begin(String transactionalId) {
        Attempt attempt = new Attempt(transactionalId);
        attempts.add(attempt);
        return attempt;
    }

    String newPart(Attempt attempt) {
        String part = attempt.transactionalId + "/" + byPart.size();
        attempt.parts.add(part);
        byPart.put(part, attempt);
        return part;
    }

    void report(Attempt attempt, Outcome outcome) {
        attempt.outcome = outcome;
        require(
                outcome != Outcome.ABORTED || attempt.parts.stream().noneMatch(visible::contains),
                "a visible transaction is reported as aborted",
                attempt.parts);
    }

    void onVisible(String part) {
        if (!part.equals(NOT_IN_A_TRANSACTION)) {
            Outcome outcome = Objects.requireNonNull(byPart.get(part)).outcome;
            require(outcome != Outcome.OPEN, "part of an open transaction is visible", part);
            require(outcome != Outcome.ABORTED, "part of an aborted transaction is visible", part);
            require(visible.add(part), "a write is visible twice", part);
        }
    }

    /** Each transaction with an offset processes one input record, so the offsets must count up without repetition. */
    void onOffsetCommitted(PartitionKey input, OffsetAndMetadata committed) {
        onVisible(committed.metadata());
        require(
                committed.offset() == processed.merge(input, 1L, Long::sum),
                "an input record is not processed exactly once",
                committed);
    }

    /** Checks that all transactions are atomic. Everything that is committed must have been read. */
    void checkSettled(GroupReply.Offsets offsets) {
        require(
                GroupMessages.keys(offsets.getUnstableList()).isEmpty(),
                "a transaction hangs in the group",
                GroupMessages.keys(offsets.getUnstableList()));
        Map<PartitionKey, Long> stored = new HashMap<>();
        offsets.getOffsetsList()
                .forEach(entry -> stored.put(
                        GroupMessages.partitionOf(entry),
                        OffsetAndMetadata.of(entry).offset()));
        require(stored.equals(processed), "a committed offset is lost", offsets);
        for (Attempt attempt : attempts) {
            List<String> missing = attempt.parts.stream()
                    .filter(part -> !visible.contains(part))
                    .toList();
            require(missing.isEmpty() || missing.equals(attempt.parts), "a transaction is torn and lacks", missing);
            require(
                    missing.isEmpty() || attempt.outcome != Outcome.COMMITTED,
                    "an acknowledged commit is lost",
                    missing);
        }
    }

    long count(String transactionalId, Outcome outcome) {
        return attempts.stream()
                .filter(attempt -> attempt.transactionalId.equals(transactionalId) && attempt.outcome == outcome)
                .count();
    }

    void require(boolean holds, String violation, Object subject) {
        if (!holds) {
            throw new Violation(violation + ": " + subject);
        }
    }
}
