package io.millrace.coordinator.scheduler;

import static io.millrace.coordinator.scheduler.SchedulerCommands.half;
import static io.millrace.coordinator.scheduler.SchedulerCommands.load;
import static io.millrace.coordinator.scheduler.SchedulerCommands.on;
import static io.millrace.coordinator.scheduler.SchedulerCommands.take;
import static io.millrace.coordinator.scheduler.state.IndexEntries.needsDeadLetter;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.SchedulerCommand;
import io.millrace.coordinator.format.SchedulerCommand.NewMessage;
import io.millrace.coordinator.format.SchedulerReply;
import io.millrace.coordinator.format.StoredSchedulerRecord;
import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.format.StoredSchedulerRecord.MessageStatus;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.scheduler.state.SchedulerClock;
import io.millrace.coordinator.scheduler.state.SchedulerEffect;
import io.millrace.coordinator.scheduler.state.SchedulerStateMachine;
import io.millrace.coordinator.simulation.RuntimeBug;
import io.millrace.coordinator.simulation.SimulatedCoordinator;
import io.millrace.coordinator.simulation.SimulatedNetwork;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * A scheduler with virtual time, slow commits, failovers, interrupted checkpoints and late effects of deposed
 * coordinators. Each message's payload is a unique token. Checkers start late, can be slower than the check interval,
 * and never know the outcome.
 */
final class SchedulerSimulation implements SchedulerClock, SchedulerCoordinator.Observer {
    /** A planted bug, with the violation that must reveal it. */
    enum Bug {
        NONE(""),
        RELEASE_BY_FASTEST_CLOCK("early"),
        RETRY_WITH_NEW_NUMBER("duplicate"),
        FORGET_REQUESTS("duplicate"),
        EFFECT_BEFORE_COMMIT("duplicate"),
        FORGET_CANCELLATION("cancelled"),
        TRUNCATE_TOO_FAR("lost"),
        WRITE_WITHOUT_MOVED_PAYLOADS("lost"),
        REPORT_A_RUNNING_CHECK("unchecked"),
        REVERSE_BATCH("order");

        final String violation;

        Bug(String violation) {
            this.violation = violation;
        }
    }

    private static final class Sent {
        long topicId;
        long id;
        long earliestMillis;
        boolean half;
        boolean commitSent;
        boolean unwritable;
        Optional<MessageStatus> decision = Optional.empty();
        Optional<MessageStatus> written = Optional.empty();
    }

    private final SimulatedNetwork network;
    private final SimulatedCoordinator<SchedulerCommand, KeyedRecord<StoredSchedulerRecord>, SchedulerReply>
            coordinator;
    private final Random random;
    private final Bug bug;
    private final NavigableMap<Long, Integer> payloads = new TreeMap<>();
    private final Map<String, Long> lastWrites = new HashMap<>();
    private final Map<String, Long> lastIds = new HashMap<>();
    private final List<Sent> sent = new ArrayList<>();

    /** The numbers of the checks that a checker has finished, by message id. */
    private final Map<Long, Set<Integer>> endedChecks = new HashMap<>();

    private int pollMillisMax = 200;
    private long sequence;
    private long payloadEnd;
    int copies;

    SchedulerSimulation(long seed, Bug bug) {
        this.network = new SimulatedNetwork(seed);
        this.random = network.random;
        this.bug = bug;
        this.coordinator = new SimulatedCoordinator<>(
                network,
                new SchedulerCoordinator(new SchedulerStateMachine.Limits(10_000, 200, 1), 20_000, this, this),
                new RuntimeBug<>(
                        false, bug == Bug.EFFECT_BEFORE_COMMIT, false, false, this::isForgotten, record -> false),
                (effect, report) -> later(() -> perform(effect, result -> later(() -> report.accept(result)))),
                record -> {});
    }

    private long now() {
        return 1_000 + network.nowMillis();
    }

    @Override
    public long lowerMillis() {
        return bug == Bug.RELEASE_BY_FASTEST_CLOCK ? now() + 500 : now() - coordinator.failovers % 3 * 100L;
    }

    @Override
    public long upperMillis() {
        return now() + coordinator.failovers % 2 * 100L;
    }

    @Override
    public void onFinished(MessageStatus outcome) {}

    @Override
    public void onDelayedDelivery(long latenessMillis) {}

    @Override
    public void onDeletedWithTopic(long count) {}

    void run() {
        coordinator.start(List.of(), 800);
        network.faultEvery(60, () -> submit(random.nextInt(4) == 0));
        for (long topicId : List.of(1L, 1L, 2L, 2L)) {
            network.within(3_000, () -> poll(topicId, Map.of()));
        }
        network.runFor(8_000);
        network.heal();
        network.runFor(9_000);
        // A last check whose response was lost is repeated after 5 minutes.
        pollMillisMax = 10_000;
        network.runFor(320_000);
        // One more request makes the coordinator aware of the payloads of lost requests.
        submit(false);
        network.runFor(4_000);
        sent.forEach(SchedulerSimulation::verify);
        assertThat(coordinator.inspect(SchedulerCommands.GET_LOAD)).isEqualTo(load(0, Map.of()));
        assertThat(payloads).as("garbage").isEmpty();
    }

    private static void verify(Sent message) {
        MessageStatus status =
                message.decision.orElse(message.half ? MessageStatus.UNDECIDED : MessageStatus.DELIVERED);
        if (status == MessageStatus.CANCELLED || message.unwritable) {
            assertThat(message.written).as("cancelled").isEmpty();
        } else {
            boolean dead = status == MessageStatus.UNDECIDED
                    || status == MessageStatus.REJECTED
                    || status == MessageStatus.DEAD_LETTER;
            assertThat(message.written).as("lost").contains(dead ? MessageStatus.UNDECIDED : MessageStatus.DELIVERING);
        }
    }

    // Clients.

    private void poll(long topicId, Map<Long, Integer> undecided) {
        call(take(topicId, 1, undecided), () -> poll(topicId, undecided), reply -> {
            if (reply.getFound().getEntriesCount() == 0) {
                network.within(pollMillisMax, () -> poll(topicId, Map.of()));
            } else {
                check(reply.getFound().getEntries(0));
            }
        });
    }

    private void check(IndexEntry entry) {
        Map<Long, Integer> report = Map.of(entry.getId(), entry.getChecks());
        if (bug == Bug.REPORT_A_RUNNING_CHECK) {
            call(take(entry.getTopicId(), 0, report), () -> {}, reply -> {});
        }
        network.within(random.nextInt(8) == 0 ? 1_500 : 20, () -> {
            endedChecks.computeIfAbsent(entry.getId(), id -> new HashSet<>()).add(entry.getChecks());
            poll(entry.getTopicId(), report);
        });
    }

    private void submit(boolean half) {
        Sent message = new Sent();
        message.topicId = 1L + random.nextInt(2);
        message.half = half;
        boolean relative = message.half || random.nextBoolean();
        long delay = message.half ? 200 : random.nextInt(sometimes(10) ? 8_000 : 800);
        message.earliestMillis = relative ? now() + delay : (now() + delay) / 500 * 500;
        message.unwritable = sent.size() % 20 == 7;
        sent.add(message);
        store(sent.size() - 1, relative, relative ? delay : message.earliestMillis);
    }

    private void store(int token, boolean relative, long millis) {
        Sent message = sent.get(token);
        var added = NewMessage.newBuilder()
                .setPartition(token % 2)
                .setPayloadOffset(appendPayload(token))
                .setSizeBytes(50_000);
        var store = SchedulerCommand.Store.newBuilder()
                .setKeyLow(token)
                .addMessages(relative ? added.setDelayMillis(millis) : added.setDeliverAtMillis(millis));
        if (message.half) {
            store.setHalf(half(200));
        }
        SchedulerCommand command = on(message.topicId).setStore(store).build();
        call(command, () -> store(token, relative, millis), reply -> {
            message.id = reply.getStored().getFirstId();
            if (random.nextInt(4) < (message.half ? 3 : 1)) {
                boolean commit = message.half && random.nextBoolean();
                network.within(1_500, () -> decide(message, commit));
            }
        });
    }

    private void decide(Sent message, boolean commit) {
        message.commitSent = commit;
        call(
                commit
                        ? on(message.topicId).setCommit(message.id).build()
                        : on(message.topicId).setCancel(message.id).build(),
                () -> decide(message, commit),
                reply -> {
                    message.decision = reply.getFound().getEntriesList().stream()
                            .map(IndexEntry::getStatus)
                            .findFirst();
                    assertThat(message.decision).as("unknown").isPresent();
                });
    }

    private void call(SchedulerCommand command, Runnable retry, Consumer<SchedulerReply> onReply) {
        network.<SchedulerReply>call(
                SimulatedNetwork.Delivery.REPEATED,
                respond -> coordinator.read(command, respond),
                result -> result.filter(reply -> !reply.hasRejected()).ifPresentOrElse(onReply, retry));
    }

    private boolean isForgotten(KeyedRecord<StoredSchedulerRecord> record) {
        List<IndexEntry> entries = record.value().getEntries().getEntriesList();
        return entries.size() == 1
                ? bug == Bug.FORGET_CANCELLATION && entries.get(0).getStatus() == MessageStatus.CANCELLED
                : bug == Bug.FORGET_REQUESTS && record.value().hasRequest();
    }

    // Effects.

    private void perform(Effect effect, Consumer<Effect.Result> report) {
        if (effect instanceof SchedulerEffect.Truncate it) {
            payloads.headMap(it.offset(), bug == Bug.TRUNCATE_TOO_FAR).clear();
        } else if (effect instanceof SchedulerEffect.Copy it) {
            copies++;
            Map<Long, Long> offsets = new TreeMap<>();
            read(it.entries()).forEach((entry, token) -> offsets.put(entry.getId(), appendPayload(token)));
            report.accept(new SchedulerEffect.Copied(it.entries(), offsets));
        } else if (effect instanceof SchedulerEffect.Write it) {
            Set<Long> missing = missing(it);
            if (skipUnwritableLater(it)) {
                report.accept(new SchedulerEffect.WriteFailed(it.number()));
            } else if (sometimes(6)) {
                later(() -> write(it));
                report.accept(new SchedulerEffect.WriteFailed(it.number()));
            } else {
                write(it);
                report.accept(new SchedulerEffect.Written(it.number(), Set.of(), missing));
            }
        }
    }

    private boolean skipUnwritableLater(SchedulerEffect.Write write) {
        Map<IndexEntry, Integer> unwritable = read(write.entries());
        unwritable.values().removeIf(token -> !sent.get(token).unwritable);
        unwritable
                .keySet()
                .forEach(entry -> network.within(
                        800, () -> coordinator.skip(write, write.entries().indexOf(entry))));
        return !unwritable.isEmpty();
    }

    private Set<Long> missing(SchedulerEffect.Write write) {
        return write.entries().stream()
                .map(IndexEntry::getPayloadOffset)
                .filter(offset -> !payloads.containsKey(offset))
                .collect(Collectors.toSet());
    }

    private void write(SchedulerEffect.Write write) {
        List<IndexEntry> entries = new ArrayList<>(write.entries());
        IndexEntry first = entries.get(0);
        String target = first.getTopicId() + "/" + (needsDeadLetter(first) ? -1 : first.getPartition());
        long number = bug == Bug.RETRY_WITH_NEW_NUMBER ? ++sequence : write.number();
        if (number <= lastWrites.getOrDefault(target, 0L)
                || (bug != Bug.WRITE_WITHOUT_MOVED_PAYLOADS && !missing(write).isEmpty())) {
            return;
        }
        lastWrites.put(target, number);
        if (bug == Bug.REVERSE_BATCH) {
            Collections.reverse(entries);
        }
        read(entries).forEach((entry, token) -> {
            Sent message = sent.get(token);
            assertThat(message.written).as("duplicate").isEmpty();
            message.written = Optional.of(entry.getStatus());
            if (entry.getStatus() == MessageStatus.UNDECIDED) {
                assertThat(entry.getChecks())
                        .as("unchecked")
                        .isGreaterThanOrEqualTo(SchedulerStateMachine.CHECKS_MAX)
                        .isIn(endedChecks.getOrDefault(entry.getId(), Set.of()));
                assertThat(endedChecks.get(entry.getId())).as("unchecked").contains(1, 2, 3, 4);
            }
            if (message.half) {
                assertThat(message.commitSent || needsDeadLetter(entry))
                        .as("not committed")
                        .isTrue();
            } else {
                assertThat(now()).as("early").isGreaterThanOrEqualTo(message.earliestMillis);
                assertThat(lastIds.merge(target + "@" + entry.getDueMillis(), entry.getId(), Math::max))
                        .as("order")
                        .isEqualTo(entry.getId());
            }
        });
    }

    private Map<IndexEntry, Integer> read(List<IndexEntry> entries) {
        Map<IndexEntry, Integer> tokens = new LinkedHashMap<>();
        entries.forEach(entry -> Optional.ofNullable(payloads.get(entry.getPayloadOffset()))
                .ifPresent(token -> tokens.put(entry, token)));
        return tokens;
    }

    private long appendPayload(int token) {
        payloads.put(payloadEnd, token);
        return payloadEnd++;
    }

    private boolean sometimes(int oneIn) {
        return network.fault(1.0 / oneIn);
    }

    private void later(Runnable action) {
        network.within(sometimes(15) ? 1_500 : 40, action);
    }
}
