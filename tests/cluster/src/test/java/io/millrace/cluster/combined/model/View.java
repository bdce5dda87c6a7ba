package io.millrace.cluster.combined.model;

import io.millrace.cluster.combined.model.Event.Appended;
import io.millrace.cluster.combined.model.Event.Calm;
import io.millrace.cluster.combined.model.Event.Committed;
import io.millrace.cluster.combined.model.Event.Decided;
import io.millrace.cluster.combined.model.Event.Read;
import io.millrace.cluster.combined.model.Event.Recovering;
import io.millrace.cluster.combined.model.Event.Settled;
import io.millrace.cluster.combined.model.Event.SwitchKind;
import io.millrace.cluster.combined.model.Event.Switched;
import io.millrace.cluster.combined.model.Event.TrimConfirmed;
import io.millrace.cluster.combined.model.Event.Trimmed;
import io.millrace.cluster.combined.model.History.Timed;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/** The history up to the end of one epoch, and the violations that the checks find in it. */
final class View {
    final List<Violation> violations = new ArrayList<>();
    final long startedAt;
    final long endedAt;

    private record Subject(Rule rule, String name) {}

    private final Map<Subject, Integer> judgedCases = new HashMap<>();
    private final List<Timed<Event>> all;
    private final List<Timed<Event>> surviving;
    private final List<Timed<Switched>> switches;
    private final List<Timed<Recovering>> recoveries;

    View(List<Timed<Event>> events) {
        all = events;
        switches = History.select(events, Switched.class);
        recoveries = History.select(events, Recovering.class);
        surviving = events.stream().filter(this::hasSurvived).toList();
        startedAt = switches.isEmpty() ? 0 : switches.get(switches.size() - 1).at();
        endedAt = events.get(events.size() - 1).at();
    }

    /** Returns everything that has happened, even if a switch may have undone it. */
    <E extends Event> List<Timed<E>> all(Class<E> type) {
        return History.select(all, type);
    }

    /** Returns the events whose effects the cluster must still have. */
    <E extends Event> List<Timed<E>> surviving(Class<E> type) {
        return History.select(surviving, type);
    }

    /** Returns the confirmed trims that no switch can have undone. */
    List<Timed<TrimConfirmed>> lastingTrims() {
        return all(TrimConfirmed.class).stream()
                .filter(trim -> !isFollowedBy(SwitchKind.FAILOVER, trim.at())
                        && !isRecoveredAfter(trim.at())
                        && !isRecreatedAfter(trim.event().before().topic(), trim.at()))
                .toList();
    }

    /** Returns this epoch's last event for each key. */
    <K, E extends Event> Map<K, Timed<E>> latest(Class<E> type, Function<E, K> keyOf) {
        Map<K, Timed<E>> latest = new LinkedHashMap<>();
        current(type).forEach(timed -> latest.put(keyOf.apply(timed.event()), timed));
        return latest;
    }

    /** Returns the start of the calm period, or {@link Long#MAX_VALUE} if it has not begun. */
    long calmAt() {
        return current(Calm.class).stream().mapToLong(Timed::at).findFirst().orElse(Long.MAX_VALUE);
    }

    /** Returns the events of this epoch. */
    <E extends Event> List<Timed<E>> current(Class<E> type) {
        return all(type).stream().filter(timed -> timed.at() > startedAt).toList();
    }

    private boolean hasSurvived(Timed<Event> timed) {

        return undoneBy(timed.at())
                        .filter(kind -> kind != SwitchKind.PROMOTE)
                        .filter(kind -> kind != SwitchKind.RECOVER_PARTITIONS || !isAcknowledgedAfterRecovery(timed))
                        .isEmpty()
                && positionOf(timed.event())
                        .filter(position -> isRecreatedAfter(position.topic(), timed.at()))
                        .isEmpty();
    }

    private boolean isAcknowledgedAfterRecovery(Timed<Event> timed) {
        return (timed.event() instanceof Appended || (timed.event() instanceof Decided decided && decided.visible()))
                && recoveries.stream().anyMatch(recovery -> recovery.at() < timed.at());
    }

    /** Returns the switch that may have undone what happened at a time. */
    Optional<SwitchKind> undoneBy(long at) {
        for (Timed<Switched> change : switches) {
            if (at >= change.event().safeBefore() && at < change.at()) {
                return Optional.of(change.event().kind());
            }
        }
        return Optional.empty();
    }

    boolean isRecreatedAfter(String topic, long at) {
        for (Timed<Switched> change : switches) {
            if (change.at() > at && change.event().topic().equals(topic)) {
                return true;
            }
        }
        return false;
    }

    boolean isRecoveredAfter(long at) {
        return isFollowedBy(SwitchKind.RECOVER, at) || isFollowedBy(SwitchKind.RECOVER_PARTITIONS, at);
    }

    boolean isFollowedBy(SwitchKind kind, long at) {
        return switches.stream()
                .anyMatch(change -> change.at() > at && change.event().kind() == kind);
    }

    /**
     * Returns how often the clients have moved to a standby, or to a restored or recovered cluster, since a time. Each
     * move can repeat a broker's own writes.
     */
    long movesAfter(long at) {
        return switches.stream()
                .filter(change -> change.at() > at)
                .map(change -> change.event().kind())
                .filter(kind -> kind != SwitchKind.RECREATE && kind != SwitchKind.RESUME)
                .count();
    }

    private static Optional<Position> positionOf(Event event) {
        return switch (event) {
            case Read read -> Optional.of(read.position());
            case Appended appended -> Optional.of(appended.position());
            case Committed committed -> Optional.of(committed.next());
            case Trimmed trimmed -> Optional.of(trimmed.before());
            case Settled settled -> Optional.of(settled.delivery().position());
            default -> Optional.empty();
        };
    }

    private Set<SwitchKind> switchKinds() {
        return switches.stream().map(change -> change.event().kind()).collect(Collectors.toSet());
    }

    /** Counts a case in which a rule could have been broken. */
    void judged(Rule rule, String subject) {
        judgedCases.merge(new Subject(rule, subject), 1, Integer::sum);
    }

    int casesOf(Rule rule, String subject) {
        return judgedCases.getOrDefault(new Subject(rule, subject), 0);
    }

    void broken(Rule rule, String text) {
        violations.add(new Violation(rule, false, switchKinds(), text));
    }

    void pending(Rule rule, String text) {
        violations.add(new Violation(rule, true, switchKinds(), text));
    }
}
