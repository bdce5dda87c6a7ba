package io.millrace.cli.admin;

import java.util.Optional;

/**
 * A filter for the reasons that block a reassignment. A reason is reported once, and only after two consecutive checks
 * have seen it, so that a brief election is not reported.
 */
final class WaitingNotice {
    private String seen = "";
    private String told = "";

    Optional<String> look(String blockedReason) {
        boolean isNews = !blockedReason.isEmpty() && blockedReason.equals(seen) && !blockedReason.equals(told);
        seen = blockedReason;
        told = isNews || blockedReason.isEmpty() ? blockedReason : told;
        return isNews ? Optional.of(blockedReason) : Optional.empty();
    }
}
