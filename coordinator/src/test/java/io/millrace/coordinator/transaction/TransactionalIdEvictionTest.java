package io.millrace.coordinator.transaction;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.transaction.state.Participants;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.coordinator.transaction.state.TransactionCommand;
import io.millrace.coordinator.transaction.state.TransactionRecord;
import io.millrace.coordinator.transaction.state.TransactionReply;
import io.millrace.coordinator.transaction.state.TransactionStateMachine;
import io.millrace.coordinator.transaction.state.TransactionTable;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The coordinator fails over, through the log format, after each command. */
class TransactionalIdEvictionTest {
    private static final Owner EVE = new Owner("User:eve", false);
    private static final Owner BOB = new Owner("User:bob", false);
    private static final TransactionRecordCodec CODEC = new TransactionRecordCodec();

    private final List<TransactionRecord> log = new ArrayList<>();
    private long now;

    @Test
    void newIdEvictsTheSamePrincipalsOldestIdleIdAndFencesItsProducer() throws IOException {
        init(BOB, "bob", 1);
        init(EVE, "open", 2);
        add("open", 2);
        init(EVE, "z-older", 3);
        init(EVE, "a-newer", 4);
        assertThat(init(EVE, "next", 5)).extracting("error").isInstanceOf(ApiError.CoordinatorUnavailable.class);

        now += 60_000;
        assertThat(init(EVE, "next", 5)).isInstanceOf(TransactionReply.Initialized.class);
        assertThat(replay().all()).containsOnlyKeys("bob", "open", "a-newer", "next");
        assertThat(add("z-older", 3)).extracting("error").isInstanceOf(ApiError.UnknownTransactionalId.class);
        init(EVE, "z-older", 6);
        assertThat(add("z-older", 3)).extracting("error").isInstanceOf(ApiError.TransactionFenced.class);
        assertThat(init(BOB, "bob-2", 7)).isInstanceOf(TransactionReply.Initialized.class);
    }

    private TransactionReply init(Owner caller, String id, long producerId) throws IOException {
        return send(caller, new TransactionCommand.Init(id, 900_000, Optional.empty(), producerId));
    }

    private TransactionReply add(String id, long producerId) throws IOException {
        return send(
                EVE,
                new TransactionCommand.Add(id, new ProducerIdentity(producerId, (short) 0), Participants.ofGroup("g")));
    }

    private TransactionReply send(Owner caller, TransactionCommand command) throws IOException {
        var limits = new TransactionStateMachine.Limits(7, 10, 10, 1_000_000);
        var decision = new TransactionStateMachine(replay(), limits, 1, 0, ++now).handle(command, caller, 0);
        log.addAll(decision.records());
        return decision.reply();
    }

    private TransactionTable replay() throws IOException {
        TransactionTable table = new TransactionTable();
        for (TransactionRecord record : log) {
            table.apply(CODEC.decode(record.id(), CODEC.encode(record)).orElseThrow());
        }
        return table;
    }
}
