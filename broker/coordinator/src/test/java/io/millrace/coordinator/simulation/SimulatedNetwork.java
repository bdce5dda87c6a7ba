package io.millrace.coordinator.simulation;

import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.function.Consumer;

/** The virtual time, the only source of randomness, and a network that loses, delays and duplicates messages. */
public final class SimulatedNetwork {
    public static final int REQUEST_TIMEOUT_MILLIS = 250;
    public static final int DELAY_MILLIS_MAX = 1_500;
    private static final int TRACE_LINES = 150;

    /** What may happen to a request, apart from its loss. */
    public enum Delivery {
        /** It may arrive twice, and long after its sender has given up. */
        REPEATED,
        /** It may arrive long after its sender has given up. */
        ONCE,
        /** It arrives at most once, and only while its sender waits. */
        IN_TIME
    }

    private record Event(long atMillis, long order, Runnable action) {}

    private record TraceLine(long atMillis, List<Object> parts) {}

    public final Random random;

    private final PriorityQueue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::atMillis).thenComparingLong(Event::order));
    private final Deque<TraceLine> trace = new ArrayDeque<>();
    private final double faultRate;
    private boolean healed;
    private long nowMillis;
    private long scheduled;

    public SimulatedNetwork(long seed) {
        this.random = new Random(new Random(seed).nextLong()); // similar seeds would start with similar values

        this.faultRate = pick(List.of(0.005, 0.02, 0.06));
    }

    public long nowMillis() {
        return nowMillis;
    }

    public boolean chance(double probability) {
        return random.nextDouble() < probability;
    }

    /** Like {@link #chance}, but false once the faults have healed. */
    public boolean fault(double probability) {
        return !healed && chance(probability);
    }

    public <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    public boolean isHealed() {
        return healed;
    }

    public void heal() {
        healed = true;
    }

    public void after(long delayMillis, Runnable action) {
        events.add(new Event(nowMillis + delayMillis, scheduled++, action));
    }

    /** Runs an action after a random delay below the limit. */
    public void within(int millis, Runnable action) {
        after(random.nextInt(millis), action);
    }

    /** Runs an action for ever, at random intervals with this mean. */
    public void every(int meanMillis, Runnable action) {
        within(2 * meanMillis, () -> {
            action.run();
            every(meanMillis, action);
        });
    }

    /** Like {@link #every}, until the faults heal. */
    public void faultEvery(int meanMillis, Runnable action) {
        every(meanMillis, () -> {
            if (!healed) {
                action.run();
            }
        });
    }

    public void runFor(long millis) {
        long end = nowMillis + millis;
        while (!events.isEmpty() && events.element().atMillis() <= end) {
            Event next = events.remove();
            nowMillis = next.atMillis();
            next.action().run();
        }
        nowMillis = end;
    }

    /** Sends a request. The caller gets one result: the first response, or empty after a timeout. */
    public <T> void call(Delivery delivery, Consumer<Consumer<T>> server, Consumer<Optional<T>> caller) {
        boolean[] done = {false};
        Consumer<Optional<T>> finish = result -> {
            if (!done[0]) {
                done[0] = true;
                caller.accept(result);
            }
        };
        Runnable serve = () -> {
            if (delivery != Delivery.IN_TIME || !done[0]) {
                server.accept(response -> send(() -> finish.accept(Optional.of(response))));
            }
        };
        send(serve);
        if (delivery == Delivery.REPEATED && fault(2 * faultRate)) {
            within(DELAY_MILLIS_MAX, serve);
        }
        after(REQUEST_TIMEOUT_MILLIS, () -> finish.accept(Optional.empty()));
    }

    /** Repeats a request until it gets a response. */
    public <T> void callUntilDone(Consumer<Consumer<T>> server, Consumer<T> caller) {
        call(Delivery.REPEATED, server, result -> result.ifPresentOrElse(caller, () -> callUntilDone(server, caller)));
    }

    private void send(Runnable arrival) {
        if (!fault(faultRate)) {
            within(fault(faultRate) ? DELAY_MILLIS_MAX : 5, arrival);
        }
    }

    /** Adds immutable values to the trace. They are formatted only after a violation. */
    public void trace(Object... parts) {
        if (trace.size() == TRACE_LINES) {
            trace.removeFirst();
        }
        trace.add(new TraceLine(nowMillis, List.of(parts)));
    }

    public List<String> lastEvents() {
        return trace.stream().map(line -> line.atMillis() + " " + line.parts()).toList();
    }
}
