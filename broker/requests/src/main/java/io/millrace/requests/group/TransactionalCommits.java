package io.millrace.requests.group;

import static io.millrace.requests.group.GroupRequestValidator.check;
import static io.millrace.requests.group.GroupRequestValidator.checkName;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.transaction.TransactionCoordinatorClient;
import io.millrace.coordinator.transaction.state.Participants;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.errors.ApiException;
import io.millrace.errors.TransactionError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.PerOwner;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The steps of an offset commit in a transaction: get the transaction's number, then send the offsets. Thread-safe. */
public final class TransactionalCommits {
    /**
     * The transaction that a commit claims to belong to.
     *
     * @param addGroup whether the commit adds the group to the transaction (KIP-890); otherwise the client has done so
     */
    public record Claim(String transactionalId, long producerId, int epoch, boolean addGroup) {}

    private final AccessControl access;
    private final PerOwner<GroupCoordinatorClient> groups;
    private final PerOwner<TransactionCoordinatorClient> transactions;

    public TransactionalCommits(
            AccessControl access,
            PerOwner<GroupCoordinatorClient> groups,
            PerOwner<TransactionCoordinatorClient> transactions) {
        this.access = access;
        this.groups = groups;
        this.transactions = transactions;
    }

    /** Throws unless the caller may use the transactional id and the claim is well-formed. */
    void authorize(Claim claim, RequestContext context) {
        access.require(context, Operation.WRITE, Resource.transactionalId(claim.transactionalId()));
        checkName("transactional_id", claim.transactionalId());
        check(
                claim.producerId() >= 0 && claim.epoch() >= 0 && claim.epoch() <= Short.MAX_VALUE,
                "transaction",
                "has an invalid producer id or epoch; pass on the transaction that the broker has returned");
    }

    /** @param kafkaInstanceId present, possibly as an empty string, if the sender is a Kafka client */
    CompletionStage<GroupReply> commit(
            Claim claim,
            GroupCommand.Commit commit,
            Optional<String> kafkaInstanceId,
            long timeoutMillis,
            RequestContext context) {
        Owner caller = access.owner(context);
        var request = GroupCommand.TransactionalCommit.newBuilder()
                .setCommit(commit)
                .setProducerId(claim.producerId())
                .setForAnyMember(access.allows(context, Operation.ALTER, Resource.group(commit.getGroup())));
        kafkaInstanceId.ifPresent(request::setKafkaInstanceId);
        TransactionCoordinatorClient coordinator = transactions.as(caller);
        long deadline = coordinator.nowMillis() + timeoutMillis;
        String id = claim.transactionalId();
        ProducerIdentity producer = new ProducerIdentity(claim.producerId(), (short) claim.epoch());
        Participants group = Participants.ofGroup(commit.getGroup());
        CompletionStage<Long> numbered = claim.addGroup()
                ? coordinator.add(id, producer, group, deadline)
                : coordinator.verify(id, producer, group, deadline);
        return numbered.thenCompose(number -> groups.as(caller)
                .commitInTransaction(request.setTransactionNumber(number).build(), deadline)
                .exceptionallyCompose(thrown -> {
                    if (ApiException.unwrap(thrown) instanceof ApiException known
                            && known.error() instanceof TransactionError.InvalidTransactionState ended) {
                        // Only the transaction coordinator knows why the transaction has ended.
                        return coordinator.verify(id, producer, group, deadline).thenApply(next -> {
                            throw new TransactionError.InvalidTransactionState(id, ended.problem()).asException();
                        });
                    }
                    return CompletableFuture.failedFuture(thrown);
                }));
    }
}
