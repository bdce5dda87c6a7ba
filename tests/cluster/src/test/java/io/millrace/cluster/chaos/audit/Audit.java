package io.millrace.cluster.chaos.audit;

import io.millrace.protocol.Bytes;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Compares all records of a partition with what its producer sent. Each partition has one producer that sends
 * sequentially, so the expected order is a single list.
 */
public final class Audit {
    private static final int EXAMPLES_MAX = 10;

    private final SentRecords sent;
    private final BitSet seen = new BitSet();
    private final BitSet seenAtAcknowledgedOffset = new BitSet();
    private final List<String> problems = new ArrayList<>();
    private long nextOffset;
    private int records;
    private int changed;

    public Audit(SentRecords sent) {
        this.sent = sent;
    }

    /**
     * The result of an audit.
     *
     * @param unacknowledged records that are present but were never acknowledged, which is allowed
     * @param duplicates copies beyond the first, which are errors because the producers are idempotent and never resend
     *     a value themselves
     * @param problems example descriptions; empty if there are no problems
     */
    public record Findings(
            int records,
            int unacknowledged,
            int duplicates,
            int lost,
            int changed,
            int reordered,
            List<String> problems) {
        public boolean isOk() {
            return lost == 0 && duplicates == 0 && changed == 0 && reordered == 0 && problems.isEmpty();
        }
    }

    /** Checks the next record. */
    public void read(long offset, @Nullable Bytes value) {
        if (offset != nextOffset) {
            problem("offset " + offset + " follows " + (nextOffset - 1));
        }
        nextOffset = offset + 1;
        records++;
        int number = sent.numberOf(value);
        if (number < 0) {
            changed++;
            problem("the record at offset " + offset + " was never sent");
            return;
        }
        seen.set(number);
        if (sent.offsetOf(number).equals(OptionalLong.of(offset))) {
            seenAtAcknowledgedOffset.set(number);
        }
    }

    public Findings finish() {
        int lost = 0;
        int reordered = 0;
        long last = -1;
        for (int number = 0; number < sent.count(); number++) {
            OptionalLong offset = sent.offsetOf(number);
            if (offset.isEmpty()) {
                continue;
            }
            if (!seenAtAcknowledgedOffset.get(number)) {
                lost++;
                problem("value " + number + " was acknowledged at offset " + offset.getAsLong() + " but is "
                        + (seen.get(number) ? "at another offset" : "missing"));
            }
            if (offset.getAsLong() <= last) {
                reordered++;
                problem("value " + number + " was acknowledged at offset " + offset.getAsLong()
                        + ", but an earlier value at offset " + last);
            }
            last = Math.max(last, offset.getAsLong());
        }
        BitSet unacknowledged = (BitSet) seen.clone();
        unacknowledged.andNot(seenAtAcknowledgedOffset);
        return new Findings(
                records,
                unacknowledged.cardinality(),
                records - changed - seen.cardinality(),
                lost,
                changed,
                reordered,
                List.copyOf(problems));
    }

    private void problem(String description) {
        if (problems.size() < EXAMPLES_MAX) {
            problems.add(description);
        }
    }
}
