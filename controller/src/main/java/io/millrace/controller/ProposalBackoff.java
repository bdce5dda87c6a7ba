package io.millrace.controller;

import java.time.Duration;
import java.util.Collections;
import java.util.List;

/** The exponential backoff between proposals that the metadata quorum could not accept. */
final class ProposalBackoff {
    private final Duration delayMin;
    private final Duration delayMax;
    private Duration delay;

    ProposalBackoff(Duration delayMin, Duration delayMax) {
        this.delayMin = delayMin;
        this.delayMax = delayMax;
        this.delay = delayMin;
    }

    /** Returns the current delay and doubles the next one, up to the maximum. */
    Duration nextDelay() {
        Duration current = delay;
        delay = Collections.min(List.of(current.multipliedBy(2), delayMax));
        return current;
    }

    void reset() {
        delay = delayMin;
    }
}
