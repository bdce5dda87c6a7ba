package io.millrace.cli.admin;

import java.util.Optional;

/**
 * A filter for the reasons that block a reassignment. A reason is reported once, and only after two consecutive checks
 * have seen it, so that a brief election is not reported.
 */
final class BlockedReasonFilter {
    private String lastSeen = "";
    private String lastReported = "";

    Optional<String> update(String blockedReason) {
        boolean shouldReport =
                !blockedReason.isEmpty() && blockedReason.equals(lastSeen) && !blockedReason.equals(lastReported);
        lastSeen = blockedReason;
        lastReported = shouldReport || blockedReason.isEmpty() ? blockedReason : lastReported;
        return shouldReport ? Optional.of(blockedReason) : Optional.empty();
    }
}
