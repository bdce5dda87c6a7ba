package io.millrace.controller;

import io.millrace.common.pacing.Backoff;
import java.time.Duration;

/** The exponential backoff between proposals that the metadata quorum could not accept. */
final class ProposalBackoff {
    private final Backoff policy;
    private Duration delay = Duration.ZERO;

    ProposalBackoff(Duration delayMin, Duration delayMax) {
        this.policy = new Backoff(delayMin, delayMax);
    }

    Duration nextDelay() {
        delay = policy.after(delay);
        return delay;
    }

    void reset() {
        delay = Duration.ZERO;
    }
}
