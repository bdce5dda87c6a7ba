package io.millrace.cluster.chaos.audit;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.cluster.chaos.audit.TransferAudit.Read;
import io.millrace.cluster.chaos.audit.TransferAudit.Transfer;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that the audit of transfers finds planted violations. */
class TransferAuditTest {
    private static final List<Transfer> REQUESTED = List.of(Transfer.parse(new Transfer(7, 0, 1, 50).text()));
    private static final Read DEBIT = new Read(0, 3, "7 0 -50");
    private static final Read CREDIT = new Read(1, 0, "7 1 50");

    private static List<String> problems(Read... ledger) {
        return TransferAudit.problems(REQUESTED, List.of(ledger), List.of(ledger));
    }

    @Test
    void acceptsATransferThatWasAppliedOnce() {
        assertThat(problems(CREDIT, DEBIT)).isEmpty();
    }

    @Test
    void findsALostTransfer() {
        assertThat(problems()).hasSize(2).allMatch(problem -> problem.startsWith("not applied"));
    }

    @Test
    void findsATransferThatWasAppliedTwice() {
        assertThat(problems(DEBIT, CREDIT, new Read(0, 5, DEBIT.value()), new Read(1, 2, CREDIT.value())))
                .hasSize(2)
                .allMatch(problem -> problem.startsWith("applied again"));
    }

    @Test
    void findsATornTransfer() {
        assertThat(problems(DEBIT))
                .containsExactly(
                        "the total of all accounts has changed by -50",
                        "not applied: Entry[transfer=7, account=1, change=50]");
    }

    @Test
    void findsALiveReadOfAnAbortedAttemptInsteadOfTheCommittedOne() {
        Read aborted = new Read(0, 1, DEBIT.value());
        assertThat(TransferAudit.problems(REQUESTED, List.of(DEBIT, CREDIT), List.of(aborted, CREDIT)))
                .containsExactly("read live, but not committed: " + aborted, "committed, but not read live: " + DEBIT);
    }

    @Test
    void findsDifferencesInACopy() {
        List<String> original = List.of("a", "b");
        assertThat(TransferAudit.copyProblems(original, original)).isEmpty();
        assertThat(TransferAudit.copyProblems(original, List.of("b", "a"))).hasSize(1);
        assertThat(TransferAudit.copyProblems(original, List.of("a"))).hasSize(1);
        assertThat(TransferAudit.copyProblems(original, List.of("a", "b", "b"))).hasSize(1);
    }
}
