package io.millrace.coordinator.transaction.state;

import io.millrace.node.error.ApiError;
import java.util.List;
import java.util.Optional;

/** A response of a transaction coordinator. The names of the records and their components are a wire format. */
public sealed interface TransactionReply {
    record Initialized(ProducerIdentity producer) implements TransactionReply {}

    /** @param transactionNumber the number of the open transaction, which writes to its participants must carry */
    record Added(long transactionNumber) implements TransactionReply {}

    /** @param next the identity for the next transaction; empty if another producer has taken over the id */
    record Ended(Optional<ProducerIdentity> next) implements TransactionReply {}

    record Described(TransactionSummary transaction) implements TransactionReply {}

    /** @param more whether there is another page */
    record Listed(List<TransactionSummary> transactions, boolean more) implements TransactionReply {}

    /** @param statuses in the order of the command's participations */
    record Checked(List<Participation.Status> statuses) implements TransactionReply {}

    /** The command changed nothing, and must be sent again with a spare producer id. */
    record ProducerIdNeeded() implements TransactionReply {}

    record Acknowledged() implements TransactionReply {}

    record Rejected(ApiError error) implements TransactionReply {}
}
