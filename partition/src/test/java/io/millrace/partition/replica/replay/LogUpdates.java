package io.millrace.partition.replica.replay;

import io.millrace.partition.producer.ProducerState;
import io.millrace.raft.model.Entry;
import java.util.List;

/** Access to {@link LoggedWrites} for the tests of other modules. */
public final class LogUpdates {
    private LogUpdates() {}

    public static void append(Entry entry, ProducerState state) {
        LoggedWrites.extract(List.of(entry)).forEach(state::onAppended);
    }
}
