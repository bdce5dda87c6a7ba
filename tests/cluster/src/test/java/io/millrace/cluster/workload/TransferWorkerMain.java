package io.millrace.cluster.workload;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.TransactionSettings;
import io.millrace.client.producer.TransactionalProcessor;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.cluster.chaos.audit.TransferAudit.Entry;
import io.millrace.cluster.chaos.audit.TransferAudit.Transfer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * A worker process. It consumes transfer requests, and commits their ledger entries and their offsets in one
 * transaction. For some requests, a second producer also writes the entries, and aborts.
 */
public final class TransferWorkerMain {
    /** The timeout of sessions and transactions. */
    public static final Duration TIMEOUT = Duration.ofSeconds(6);

    private static final int ABORT_EVERY = 20;
    private static final TransactionSettings TRANSACTIONS = TransactionSettings.DEFAULT.withTimeout(TIMEOUT);
    private static final ConsumerSettings CONSUMER =
            ConsumerSettings.DEFAULT.withGroup(GroupSettings.of(Transfers.NAME).withSessionTimeout(TIMEOUT));

    /** The permanent errors that faults can cause. A killed worker's delayed request can fence its successor. */
    private static final Set<ErrorCode> EXPECTED = Set.of(
            ErrorCode.OUTCOME_UNKNOWN,
            ErrorCode.TRANSACTION_ABORTED,
            ErrorCode.TRANSACTION_ABORTABLE,
            ErrorCode.PRODUCER_FENCED);

    private TransferWorkerMain() {}

    /**
     * Runs the worker until it is killed.
     *
     * @param arguments the bootstrap addresses, the transactional id, and the CA file or ""
     */
    public static void main(String[] arguments) {
        String id = arguments[1];
        Optional<Path> caFile =
                Optional.of(arguments[2]).filter(file -> !file.isEmpty()).map(Path::of);
        try (MillraceClient client = LoadUser.client(arguments[0], caFile)) {
            while (true) {
                try (TransactionalProducer aborting = client.transactionalProducer(id + "-aborting", TRANSACTIONS);
                        TransactionalProcessor processor = client.transactionalProcessor(
                                id, CONSUMER, List.of(Transfers.REQUESTS), TRANSACTIONS)) {
                    processor.run((requests, transaction) -> apply(requests, transaction, aborting));
                } catch (MillraceException e) {
                    if (!e.isRetriable() && !EXPECTED.contains(e.errorCode())) {
                        throw e;
                    }
                    System.out.println("starting a new processor after " + e);
                }
            }
        }
    }

    private static void apply(List<ConsumerRecord> requests, Producer transaction, TransactionalProducer aborting) {
        List<Transfer> transfers = requests.stream()
                .map(request ->
                        Transfer.parse(Objects.requireNonNull(request.value()).toUtf8()))
                .toList();
        write(transfers, transaction);
        if (transfers.stream().anyMatch(transfer -> transfer.id() % ABORT_EVERY == 0)) {
            aborting.beginTransaction();
            try {
                write(transfers, aborting);
                aborting.flush();
            } finally {
                aborting.abortTransaction();
            }
        }
    }

    private static void write(List<Transfer> transfers, Producer producer) {
        for (Transfer transfer : transfers) {
            for (Entry entry : transfer.entries()) {
                Transfers.send(producer, Transfers.LEDGER, entry.account(), entry.text());
            }
        }
    }
}
