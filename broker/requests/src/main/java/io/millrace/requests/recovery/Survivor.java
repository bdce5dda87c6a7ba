package io.millrace.requests.recovery;

import io.millrace.partition.replica.replay.LogSurvey;
import org.jspecify.annotations.Nullable;

/**
 * What a broker has found in the files of one of its replicas.
 *
 * @param log null if the replica has no usable log: it has lost its files, or they are corrupt
 * @param problem why the files cannot be read at present; empty if they were read
 * @param mayVote false if the replica is known to have no vote
 * @param corrupt whether it has a log that is corrupt or foreign
 */
record Survivor(@Nullable LogSurvey log, String problem, boolean mayVote, boolean corrupt) {
    static final Survivor WITHOUT_LOG = new Survivor(null, "", false, false);
    static final Survivor CORRUPT = new Survivor(null, "", false, true);

    static Survivor of(LogSurvey log) {
        return new Survivor(log, "", true, false);
    }

    static Survivor unavailable(String problem) {
        return new Survivor(null, problem, false, false);
    }

    Survivor withoutVote() {
        return new Survivor(log, problem, false, corrupt);
    }
}
