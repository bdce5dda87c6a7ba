package io.millrace.broker.coordinator.scheduler;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.coordinator.runtime.Effect;
import io.millrace.broker.coordinator.runtime.StateChange;
import io.millrace.broker.coordinator.scheduler.state.IndexEntry;
import io.millrace.broker.coordinator.scheduler.state.MessageStatus;
import io.millrace.broker.coordinator.scheduler.state.SchedulerClock;
import io.millrace.broker.coordinator.scheduler.state.SchedulerCommand;
import io.millrace.broker.coordinator.scheduler.state.SchedulerEffect;
import io.millrace.broker.coordinator.scheduler.state.SchedulerRecord;
import io.millrace.broker.coordinator.scheduler.state.SchedulerReply;
import io.millrace.broker.coordinator.scheduler.state.SchedulerStateMachine;
import io.millrace.broker.coordinator.scheduler.state.SchedulerTable;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * A scheduler with virtual time, slow commits, failovers, interrupted checkpoints and late effects of deposed
 * coordinators. Each message's payload is a unique token.
 */
final class SchedulerSimulation implements SchedulerClock {
    /** A planted bug, with the violation that must reveal it. */
    enum Bug {
        NONE(""),
        RELEASE_BY_FASTEST_CLOCK("early"),
        RETRY_WITH_NEW_NUMBER("duplicate"),
        FORGET_REQUESTS("duplicate"),
        EFFECT_BEFORE_COMMIT("duplicate"),
        FORGET_CANCELLATION("cancelled"),
        TRUNCATE_TOO_FAR("lost"),
        REVERSE_BATCH("order");

        final String violation;

        Bug(String violation) {
            this.violation = violation;
        }
    }

    private record Event(long atMillis, long sequence, Runnable action) {}

    private static final class Sent {
        long topicId;
        long id;
        long earliestMillis;
        boolean half;
        boolean commitSent;
        Optional<MessageStatus> decision = Optional.empty();
        Optional<MessageStatus> written = Optional.empty();
    }

    private static final SchedulerRecordCodec CODEC = new SchedulerRecordCodec();
    private static final long FAULTS_END_MILLIS = 12_000;

    private final Random random;
    private final Bug bug;
    private final PriorityQueue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::atMillis).thenComparingLong(Event::sequence));
    private final List<Bytes> log = new ArrayList<>();
    private final ArrayDeque<Runnable> uncommitted = new ArrayDeque<>();
    private final NavigableMap<Long, Integer> payloads = new TreeMap<>();
    private final Map<String, Long> lastWrites = new HashMap<>();
    private final Map<String, Long> lastIds = new HashMap<>();
    private final List<Sent> sent = new ArrayList<>();
    private SchedulerStateMachine machine;
    private long now = 1_000;
    private long sequence;
    private long payloadEnd;
    private long clientPayloadEnd;
    private int term;
    private boolean checkpointing;
    int copies;

    SchedulerSimulation(long seed, Bug bug) {
        this.random = new Random(seed);
        this.bug = bug;
        this.machine = load();
    }

    @Override
    public long lowerMillis() {
        return bug == Bug.RELEASE_BY_FASTEST_CLOCK ? now + 500 : now - term % 3 * 100L;
    }

    @Override
    public long upperMillis() {
        return now + term % 2 * 100L;
    }

    void run() {
        for (; now < FAULTS_END_MILLIS + 15_000; now += 10) {
            while (!events.isEmpty() && events.element().atMillis() <= now) {
                events.remove().action().run();
            }
            if (machine.nextDeadlineMillis().orElseThrow() <= now) {
                apply(machine.expire(now));
            }
            for (int i = random.nextInt(3) == 0 ? random.nextInt(uncommitted.size() + 1) : 0; i > 0; i--) {
                uncommitted.remove().run();
            }
            if (sometimes(6)) {
                submit();
            }
            if (sometimes(80)) {
                term++;
                uncommitted.clear();
                checkpointing = false;
                machine = load();
            }
            if (!checkpointing && sometimes(100)) {
                checkpointing = true;
                checkpoint("", log.size());
            }
        }
        sent.forEach(SchedulerSimulation::verify);
        assertThat(machine.pending()).as("unfinished").isZero();
        assertThat(payloads.headMap(clientPayloadEnd)).as("garbage").isEmpty();
    }

    private static void verify(Sent message) {
        MessageStatus status = message.decision.orElse(message.half ? MessageStatus.UNDECIDED : MessageStatus.DELIVERED);
        if (status == MessageStatus.CANCELLED) {
            assertThat(message.written).as("cancelled").isEmpty();
        } else {
            boolean dead = status.needsDeadLetter() || status == MessageStatus.DEAD_LETTER;
            assertThat(message.written).as("lost").contains(dead ? MessageStatus.UNDECIDED : MessageStatus.DELIVERING);
        }
    }

    // Clients.

    private void submit() {
        Sent message = new Sent();
        message.topicId = 1L + random.nextInt(2);
        message.half = random.nextInt(4) == 0;
        boolean relative = message.half || random.nextBoolean();
        long delay = message.half ? 200 : random.nextInt(sometimes(10) ? 8_000 : 800);
        message.earliestMillis = relative ? now + delay : (now + delay) / 500 * 500;
        sent.add(message);
        store(sent.size() - 1, relative, relative ? delay : message.earliestMillis);
    }

    private void store(int token, boolean relative, long millis) {
        Sent message = sent.get(token);
        var command = new SchedulerCommand.Store(message.topicId, new UUID(0, token),
                List.of(new SchedulerCommand.NewMessage(token % 2, relative, millis, appendPayload(token), 50_000)),
                message.half ? Optional.of(new IndexEntry.Half("g", 200, 0)) : Optional.empty(), 0);
        clientPayloadEnd = payloadEnd;
        call(command, () -> store(token, relative, millis), reply -> {
            message.id = ((SchedulerReply.Stored) reply).firstId();
            if (random.nextInt(4) < (message.half ? 3 : 1)) {
                boolean commit = message.half && random.nextBoolean();
                after(random.nextInt(1_500), () -> decide(message, commit));
            }
        });
    }

    private void decide(Sent message, boolean commit) {
        message.commitSent = commit;
        call(commit ? new SchedulerCommand.Commit(message.topicId, message.id) : new SchedulerCommand.Cancel(message.topicId, message.id),
                () -> decide(message, commit),
                reply -> message.decision = ((SchedulerReply.Found) reply).entries().stream().map(IndexEntry::status).findFirst());
    }

    private void call(SchedulerCommand command, Runnable retry, Consumer<SchedulerReply> onReply) {
        later(() -> {
            var decision = machine.handle(command, now);
            apply(decision.change());
            AtomicBoolean ended = new AtomicBoolean();
            uncommitted.add(() -> {
                if (!sometimes(10) && !(decision.reply() instanceof SchedulerReply.Rejected) && !ended.getAndSet(true)) {
                    onReply.accept(decision.reply());
                }
            });
            after(500, () -> {
                if (!ended.getAndSet(true)) {
                    retry.run();
                }
            });
        });
    }

    // The runtime.

    private SchedulerStateMachine load() {
        SchedulerTable table = new SchedulerTable(1_000);
        for (Bytes bytes : log) {
            try {
                CODEC.decode("", bytes).filter(record -> !isForgotten(record)).ifPresent(table::apply);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        return new SchedulerStateMachine(table, new SchedulerStateMachine.Limits(10_000, 200, 1), this, now);
    }

    private boolean isForgotten(SchedulerRecord record) {
        return record instanceof SchedulerRecord.Entries it
                ? bug == Bug.FORGET_CANCELLATION && it.entries().size() == 1 && it.entries().get(0).status() == MessageStatus.CANCELLED
                : bug == Bug.FORGET_REQUESTS && record instanceof SchedulerRecord.Request;
    }

    private void apply(StateChange<SchedulerRecord, SchedulerReply> change) {
        append(change.records());
        int origin = term;
        for (Effect effect : change.effects()) {
            Runnable start = () -> later(() -> perform(effect, origin));
            if (bug == Bug.EFFECT_BEFORE_COMMIT) {
                start.run();
            } else {
                uncommitted.add(start);
            }
        }
    }

    private void append(List<SchedulerRecord> records) {
        uncommitted.add(() -> records.forEach(record -> log.add(CODEC.encode(record))));
    }

    private void checkpoint(String lastKey, int start) {
        Optional<String> key = machine.keyAfter(lastKey);
        if (key.isEmpty()) {
            uncommitted.add(() -> {
                log.subList(0, start).clear();
                checkpointing = false;
            });
            return;
        }
        machine.snapshot(key.get()).forEach(record -> append(List.of(record)));
        if (sometimes(key.get().startsWith("r") ? 50 : 2)) {
            uncommitted.add(() -> checkpoint(key.get(), start));
        } else {
            checkpoint(key.get(), start);
        }
    }

    // Effects.

    private void perform(Effect effect, int origin) {
        if (effect instanceof SchedulerEffect.Truncate it) {
            payloads.headMap(it.offset(), bug == Bug.TRUNCATE_TOO_FAR).clear();
        } else if (effect instanceof SchedulerEffect.Copy it) {
            copies++;
            Map<Long, Long> offsets = new TreeMap<>();
            read(it.entries()).forEach((entry, token) -> offsets.put(entry.id(), appendPayload(token)));
            report(new SchedulerCommand.Copied(it.entries(), offsets), origin);
        } else if (effect instanceof SchedulerEffect.Write it) {
            if (sometimes(6)) {
                later(() -> write(it));
                report(new SchedulerCommand.WriteFailed(it.number()), origin);
            } else {
                write(it);
                report(new SchedulerCommand.Written(it.number(), Set.of(), Set.of()), origin);
            }
        }
    }

    private void write(SchedulerEffect.Write write) {
        List<IndexEntry> entries = new ArrayList<>(write.entries());
        IndexEntry first = entries.get(0);
        String target = first.topicId() + "/" + (first.status().needsDeadLetter() ? -1 : first.partition());
        long number = bug == Bug.RETRY_WITH_NEW_NUMBER ? ++sequence : write.number();
        if (number <= lastWrites.getOrDefault(target, 0L)) {
            return;
        }
        lastWrites.put(target, number);
        if (bug == Bug.REVERSE_BATCH) {
            Collections.reverse(entries);
        }
        read(entries).forEach((entry, token) -> {
            Sent message = sent.get(token);
            assertThat(message.written).as("duplicate").isEmpty();
            message.written = Optional.of(entry.status());
            if (message.half) {
                assertThat(message.commitSent || entry.status().needsDeadLetter()).as("not committed").isTrue();
            } else {
                assertThat(now).as("early").isGreaterThanOrEqualTo(message.earliestMillis);
                assertThat(lastIds.merge(target + "@" + entry.dueMillis(), entry.id(), Math::max)).as("order").isEqualTo(entry.id());
            }
        });
    }

    private Map<IndexEntry, Integer> read(List<IndexEntry> entries) {
        Map<IndexEntry, Integer> tokens = new LinkedHashMap<>();
        entries.forEach(entry -> Optional.ofNullable(payloads.get(entry.payloadOffset())).ifPresent(token -> tokens.put(entry, token)));
        return tokens;
    }

    private long appendPayload(int token) {
        payloads.put(payloadEnd, token);
        return payloadEnd++;
    }

    private void report(SchedulerCommand result, int origin) {
        later(() -> {
            if (origin == term) {
                apply(machine.handle(result, now).change());
            }
        });
    }

    private boolean sometimes(int oneIn) {
        return now < FAULTS_END_MILLIS && random.nextInt(oneIn) == 0;
    }

    private void later(Runnable action) {
        after(random.nextInt(sometimes(15) ? 1_500 : 40), action);
    }

    private void after(long millis, Runnable action) {
        events.add(new Event(now + millis, ++sequence, action));
    }
}
