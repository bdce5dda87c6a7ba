package io.millrace.coordinator.transaction;

import static io.millrace.coordinator.transaction.TransactionMessages.addCommand;
import static io.millrace.coordinator.transaction.TransactionMessages.initCommand;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.memory.MemoryPool;
import io.millrace.coordinator.format.StoredTransactionRecord;
import io.millrace.coordinator.format.TransactionCommand;
import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.coordinator.transaction.state.Participants;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.coordinator.transaction.state.TransactionEffect;
import io.millrace.coordinator.transaction.state.TransactionStateMachine;
import io.millrace.coordinator.transaction.state.TransactionTable;
import io.millrace.errors.RequestError;
import io.millrace.errors.TransactionError;
import io.millrace.node.capacity.Owner;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The coordinator fails over, through the log format, after each command. */
class TransactionalIdEvictionTest {
    private static final Owner EVE = new Owner("User:eve", false);
    private static final Owner BOB = new Owner("User:bob", false);
    private static final RecordCodec<KeyedRecord<StoredTransactionRecord>> CODEC = TransactionTable.RECORDS;

    private final List<KeyedRecord<StoredTransactionRecord>> log = new ArrayList<>();
    private long now;
    private final List<Effect> effects = new ArrayList<>();
    private long poolBytes = Long.MAX_VALUE;

    @Test
    void newIdEvictsTheSamePrincipalsOldestIdleIdAndFencesItsProducer() throws IOException {
        init(BOB, "bob", 1);
        init(EVE, "open", 2);
        add("open", 2);
        init(EVE, "z-older", 3);
        init(EVE, "a-newer", 4);
        poolBytes = 1_800;
        assertThat(init(EVE, "next", 5))
                .extracting(TransactionMessages::errorOf)
                .isInstanceOf(RequestError.CoordinatorUnavailable.class);

        now += 60_000;
        assertThat(init(EVE, "next", 5)).matches(TransactionReply::hasInitialized);
        assertThat(replay().all()).containsOnlyKeys("bob", "open", "a-newer", "next");
        assertThat(add("z-older", 3))
                .extracting(TransactionMessages::errorOf)
                .isInstanceOf(TransactionError.UnknownTransactionalId.class);
        init(EVE, "z-older", 6);
        assertThat(add("z-older", 3))
                .extracting(TransactionMessages::errorOf)
                .isInstanceOf(TransactionError.TransactionFenced.class);
        assertThat(init(BOB, "bob-2", 7)).matches(TransactionReply::hasInitialized);
    }

    @Test
    void idsAreEvictedOnlyWhenTheyHaveFilledTheShareAndKnownProducersContinue() throws IOException {
        poolBytes = 30_000;
        init(BOB, "bob", 1);
        int created = 0;
        while (effects.isEmpty()) {
            assertThat(replay().all()).hasSize(1 + created);
            now += 60_000;
            assertThat(init(EVE, "id" + ++created, 100 + created)).matches(TransactionReply::hasInitialized);
        }

        assertThat(effects).containsExactly(new TransactionEffect.CountEviction());
        assertThat(replay().all())
                .containsKeys("bob", "id2")
                .doesNotContainKey("id1")
                .hasSizeGreaterThan(75);
        assertThat(add("id2", 102)).returns(false, TransactionReply::hasRejected);
    }

    @Test
    void openTransactionEndsWhenThePoolIsFull() throws IOException {
        init(EVE, "open", 1);
        add("open", 1);
        init(EVE, "idle", 2);
        poolBytes = 0;

        assertThat(init(BOB, "new", 3))
                .extracting(TransactionMessages::errorOf)
                .isInstanceOf(RequestError.FairShareExceeded.class);
        assertThat(add("idle", 2))
                .extracting(TransactionMessages::errorOf)
                .isInstanceOf(RequestError.FairShareExceeded.class);
        assertThat(add("open", 1)).as("a known participant").returns(false, TransactionReply::hasRejected);
        var end = TransactionMessages.endCommand(
                "open", new ProducerIdentity(1, (short) 0), true, false, false, TransactionMessages.NO_SPARE);
        assertThat(send(EVE, end)).matches(TransactionReply::hasEnded);
    }

    private TransactionReply init(Owner caller, String id, long producerId) throws IOException {
        return send(caller, initCommand(id, 900_000, Optional.empty(), producerId));
    }

    private TransactionReply add(String id, long producerId) throws IOException {
        return send(EVE, addCommand(id, new ProducerIdentity(producerId, (short) 0), Participants.ofGroup("g")));
    }

    private TransactionReply send(Owner caller, TransactionCommand command) throws IOException {
        var limits = new TransactionStateMachine.Limits(10, 10, 1_000_000);
        var machine = new TransactionStateMachine(replay(), limits, 1, 0, ++now);
        MemoryPool pool = new MemoryPool("pool", poolBytes);
        machine.capacities().forEach(capacity -> capacity.join(pool));
        var decision = machine.handle(command, caller, 0);
        log.addAll(decision.records());
        effects.addAll(decision.change().effects());
        return decision.reply();
    }

    private TransactionTable replay() throws IOException {
        TransactionTable table = new TransactionTable();
        for (KeyedRecord<StoredTransactionRecord> record : log) {
            table.apply(CODEC.decode(record.key(), CODEC.encode(record)).orElseThrow());
        }
        return table;
    }
}
