package io.millrace.cli.admin;

import java.util.Optional;

/** What to say of what is in the way of a move: once, and not if it is over at the next look, as an election is. */
final class WaitingNotice {
    private String seen = "";
    private String told = "";

    Optional<String> look(String waitsFor) {
        boolean isNews = !waitsFor.isEmpty() && waitsFor.equals(seen) && !waitsFor.equals(told);
        seen = waitsFor;
        told = isNews || waitsFor.isEmpty() ? waitsFor : told;
        return isNews ? Optional.of(waitsFor) : Optional.empty();
    }
}
