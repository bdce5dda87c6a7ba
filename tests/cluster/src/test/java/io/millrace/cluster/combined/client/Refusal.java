package io.millrace.cluster.combined.client;

import io.millrace.client.producer.ProducerRecord;
import io.millrace.cluster.combined.model.Event.InvalidWrite;
import io.millrace.cluster.combined.model.Event.Required;
import io.millrace.cluster.combined.model.Event.WriteKind;
import io.millrace.cluster.combined.model.Rule;
import io.millrace.testing.Await;
import java.util.regex.Pattern;

/** A reason for which a broker must refuse a write. */
enum Refusal {
    SCHEMA("invalid for the schema", "INVALID_REQUEST|InvalidRecord"),
    TIMESTAMP("too far in the future", "INVALID_REQUEST|InvalidTimestamp"),
    SIZE("too large", "MESSAGE_TOO_LARGE|RecordTooLarge"),
    FENCED("from a fenced producer", "PRODUCER_FENCED|ProducerFenced|InvalidProducerEpoch"),
    STANDBY("sent to a standby", "NOT_PRIMARY");

    final String reason;
    private final Pattern errors;

    Refusal(String reason, String errors) {
        this.reason = reason;
        this.errors = Pattern.compile(errors);
    }

    /** Makes the attempt and records its result. Any other error, such as a timeout, proves nothing and is thrown. */
    void expect(Workload workload, ProducerRecord record, Await.Attempt attempt) throws Exception {
        long id = Workload.idOf(record.headers());
        workload.recordWrite(record, this == FENCED ? WriteKind.TRANSACTIONAL : WriteKind.PLAIN, id, reason);
        try {
            attempt.run();
            workload.history.add(new InvalidWrite(id, reason, true));
        } catch (Exception e) {
            if (!errors.matcher(ClientThread.describe(e)).find()) {
                throw e;
            }
            workload.history.add(new InvalidWrite(id, reason, false));
        }
    }

    void send(Workload workload, Protocol.Sender sender, ProducerRecord record) throws Exception {
        expect(workload, record, () -> sender.send(record).get());
    }

    /** Repeats an attempt until it has a result, which the model must then judge. */
    void require(Workload workload, Await.Attempt attempt) {
        workload.history.add(new Required(Rule.REFUSAL, reason, 1));
        Await.untilAsserted(attempt);
    }
}
