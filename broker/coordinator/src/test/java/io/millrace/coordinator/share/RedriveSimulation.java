package io.millrace.coordinator.share;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;

import io.millrace.controller.metadata.FeatureRange;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredDeadLetterTask;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredMove;
import io.millrace.coordinator.format.StoredShareGroup;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.share.ShareSimulation.Violation;
import io.millrace.coordinator.share.group.ShareCommands;
import io.millrace.coordinator.share.protocol.Lease;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.SelectedLetter;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.simulation.RuntimeBug;
import io.millrace.coordinator.simulation.SimulatedCoordinator;
import io.millrace.coordinator.simulation.SimulatedNetwork;
import io.millrace.coordinator.simulation.SimulatedNetwork.Delivery;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.DeadLetterTask;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * A dead-letter queue of three source queues under failovers, checkpoints and network faults. An operator starts and
 * cancels tasks, and redrives single letters, while workers receive and delete letters. The checks use only what the
 * workers and the destinations see.
 */
final class RedriveSimulation {
    private static final String QUEUE = "failed";
    private static final PartitionKey PARTITION = new PartitionKey(5, 0);
    private static final ShareCommand.SubscribedTopic TOPIC = ShareCommands.subscribedTopic(QUEUE, 5, 1);
    private static final List<String> SOURCES = List.of("a", "b", "c");
    private static final long FIRST_SOURCE_ID = 10;

    /** A destination that was deleted after the selection of its letters. */
    private static final String DELETED = "deleted";

    enum Bug {
        NONE,
        WRITES_BEFORE_COMMIT,
        FORGETS_EFFECTS_IN_FAILOVER,
        DOES_NOT_STORE_THE_LETTERS_OF_A_WRITE,
        DOES_NOT_STORE_THE_JUMP_OF_THE_CURSOR,
        DOES_NOT_STORE_CHANGES_OF_LANES,
        OMITS_MESSAGES_FROM_CHECKPOINTS
    }

    private static final class Letter {
        final MessageLocation location;
        final String source;
        final long key;
        long movedAtMillis = Long.MAX_VALUE;
        boolean mayBeDeleted;
        boolean isDeleted;

        Letter(long offset, String source, long key) {
            this.location = new MessageLocation(PARTITION, offset);
            this.source = source;
            this.key = key;
        }

        boolean isMoved() {
            return movedAtMillis != Long.MAX_VALUE;
        }
    }

    final SimulatedNetwork network;
    final SimulatedCoordinator<ShareCommand, KeyedRecord<StoredShareRecord>, ShareReply> coordinator;

    private final List<Letter> letters = new ArrayList<>();
    private final Map<List<Long>, Short> epochsByTargetAndProducer = new HashMap<>();
    private final Map<Long, Long> lastMovedByKey = new HashMap<>();
    private final boolean isOrdered;

    /** Single redrives and returned letters change the order. So do skipped letters, except with key order. */
    private boolean keepsOrder = true;

    private int requests;

    RedriveSimulation(long seed, Bug bug) {
        this.network = new SimulatedNetwork(seed);
        this.isOrdered = network.chance(0.5);
        int trackedMax = network.pick(List.of(80, 400));
        this.coordinator = new SimulatedCoordinator<>(
                network,
                new ShareCoordinator(
                        new ShareLimits(10, 10, trackedMax, trackedMax, 4, 8, 100, 1L << 30),
                        1,
                        () -> 1_000_000 + network.nowMillis(),
                        (outcome, count) -> {},
                        (group, topicId, isKafka) -> {}),
                new RuntimeBug<>(
                        false,
                        bug == Bug.WRITES_BEFORE_COMMIT,
                        bug == Bug.FORGETS_EFFECTS_IN_FAILOVER,
                        false,
                        record -> isOmitted(bug, record.value()),
                        record -> bug == Bug.OMITS_MESSAGES_FROM_CHECKPOINTS
                                && record.value().hasMessages()),
                this::perform,
                record -> {});
        coordinator.setFeatureLevel(FeatureRange.RELEASE_5_LEVEL);
    }

    private static boolean isOmitted(Bug bug, StoredShareRecord record) {
        return switch (bug) {
            case DOES_NOT_STORE_THE_LETTERS_OF_A_WRITE ->
                record.getTransition().getDelivery().getStatus() == Status.WRITING;
            case DOES_NOT_STORE_THE_JUMP_OF_THE_CURSOR -> record.getCursor().getPosition() > 0;
            case DOES_NOT_STORE_CHANGES_OF_LANES -> record.hasLanes();
            default -> false;
        };
    }

    private void start(int letterCount, int failoverMillis) {
        var group = StoredShareGroup.newBuilder()
                .putOverrides("defaults", "sqs")
                .putOverrides("lease.ms", "300")
                .putOverrides("ordering", isOrdered ? "key" : "none");
        coordinator.start(
                List.of(new KeyedRecord<>(
                        QUEUE, StoredShareRecord.newBuilder().setGroup(group).build())),
                failoverMillis);
        IntStream.range(0, letterCount).forEach(_ -> addLetter());
    }

    /** Runs with faults, and then moves all that is left. Throws if a letter is lost or repeated. */
    void run() {
        start(60, 500);
        network.faultEvery(30, this::addLetter);
        network.faultEvery(500, () -> startTask(network.pick(SOURCES), "", network.pick(List.of(0, 0, 10))));
        network.faultEvery(2_500, () -> startTask("", "", network.pick(List.of(0, 20))));
        network.faultEvery(
                1_500,
                () -> describe(group -> group.getTasksList().stream()
                        .filter(task -> task.getStatus() == DeadLetterTask.Status.RUNNING)
                        .findFirst()
                        .ifPresent(task -> send(command(QUEUE).setCancelTask(task.getId()), _ -> {}))));
        if (network.chance(0.7)) {
            keepsOrder = isOrdered;
            network.faultEvery(100, this::poll);
        }
        if (network.chance(0.5)) {
            keepsOrder = false;
            network.faultEvery(150, this::moveOne);
            network.faultEvery(2_000, () -> startTask(network.pick(SOURCES), DELETED, 0));
        }
        network.runFor(6_000);
        network.heal();
        // The last task needs the earlier ones and all leases to have ended.
        network.runFor(20_000);
        startTask("", "", 0);
        network.runFor(10_000);
        for (Letter letter : letters) {
            check(letter.isMoved() || letter.mayBeDeleted, letter, "is lost");
        }
        ShareReply.Described end =
                coordinator.inspect(ShareCommands.describe(QUEUE).build()).getDescribed();
        if (end.getTasksList().getLast().getStatus() != DeadLetterTask.Status.COMPLETED
                || end.getPartitions(0).getSummary().getBacklog() > 0) {
            throw new Violation("the queue is not empty after a last task: " + end);
        }
    }

    /** Moves letters at a rate, with failovers for the first seconds, and returns when each has arrived. */
    List<Long> moveAtRate(int letterCount, int messagesPerSecond) {
        start(letterCount, 1_500);
        network.callUntilDone(
                (Consumer<ShareReply> respond) -> coordinator.handle(
                        task("one", "", "", messagesPerSecond).build(), respond),
                _ -> {});
        network.runFor(5_000);
        network.heal();
        network.runFor(5_000 + 2_000L * letterCount / messagesPerSecond);
        return letters.stream().map(letter -> letter.movedAtMillis).toList();
    }

    long movedCount() {
        return letters.stream().filter(Letter::isMoved).count();
    }

    private void addLetter() {
        int source = network.random.nextInt(SOURCES.size());
        long key = ((4L * source + network.random.nextInt(4) + 1) << Integer.SIZE) | 1;
        letters.add(new Letter(letters.size(), SOURCES.get(source), key));
    }

    private void send(ShareCommand.Builder command, Consumer<ShareReply> onReply) {
        ShareCommand built = command.build();
        network.<ShareReply>call(
                Delivery.ONCE, respond -> coordinator.handle(built, respond), reply -> reply.ifPresent(onReply));
    }

    private void describe(Consumer<ShareReply.Described> onReply) {
        send(ShareCommands.describe(QUEUE), reply -> onReply.accept(reply.getDescribed()));
    }

    private void startTask(String source, String destination, int messagesPerSecond) {
        send(task("task" + requests++, source, destination, messagesPerSecond), _ -> {});
    }

    private ShareCommand.Builder task(String id, String source, String destination, int messagesPerSecond) {
        var task = StoredDeadLetterTask.newBuilder()
                .setTopicId(PARTITION.topicId())
                .addRemaining(StoredDeadLetterTask.Range.newBuilder().setEndOffset(letters.size()))
                .setSummary(DeadLetterTask.newBuilder()
                        .setId(id)
                        .setGroup(source)
                        .setTopic(source)
                        .setDestination(destination)
                        .setMessagesPerSecond(messagesPerSecond));
        return command(QUEUE)
                .setStartTask(
                        ShareCommand.StartTask.newBuilder().setTopic(TOPIC).setTask(task));
    }

    private void moveOne() {
        var move = ShareCommand.MoveOne.newBuilder()
                .setTopic(TOPIC)
                .setLetter(routed(network.pick(letters), DeadLetterTask.getDefaultInstance()));
        send(command(QUEUE).setMoveOne(move), _ -> {});
    }

    private void poll() {
        String member = "poll" + requests++;
        long sentMillis = network.nowMillis();
        send(ShareCommands.poll(QUEUE, member, TOPIC, 3), reply -> {
            for (Lease lease : Lease.listOf(reply.getAcquired())) {
                Letter letter = letterAt(lease.location());
                check(letter.movedAtMillis >= sentMillis, letter, "was received after its move");
                if (network.chance(0.3)) {
                    network.within(400, () -> delete(member, letter));
                }
            }
        });
    }

    private void delete(String member, Letter letter) {
        letter.mayBeDeleted = true;
        var action = ShareCommands.leaseAction(
                PARTITION, List.of(letter.location.offset()), ShareCommand.Action.ACKNOWLEDGE);
        send(ShareCommands.settle(QUEUE, member, action.setIsPolled(true)), reply -> {
            letter.isDeleted |=
                    reply.hasSettled() && reply.getSettled().getNotLeased(0).getOffsetsCount() == 0;
            check(!letter.isDeleted || !letter.isMoved(), letter, "was deleted after its move");
        });
    }

    private Letter letterAt(MessageLocation location) {
        return letters.get((int) location.offset());
    }

    private static StoredShareMessage scanned(Letter letter) {
        return ShareCommands.scannedMessage(letter.location, letter.key, 1, 1);
    }

    private static StoredShareMessage.Builder routed(Letter letter, DeadLetterTask task) {
        StoredShareMessage.Builder message = scanned(letter).toBuilder();
        int index = task.getDestination().isEmpty() ? SOURCES.indexOf(letter.source) : SOURCES.size();
        message.getDeliveryBuilder()
                .setMove(StoredMove.newBuilder()
                        .setTopicId(FIRST_SOURCE_ID + index)
                        .setTaskId(task.getId()));
        return message;
    }

    private void perform(Effect effect, Consumer<Effect.Result> report) {
        switch (effect) {
            case ShareEffect.Scan scan -> network.within(40, () -> report.accept(scan(scan)));
            case ShareEffect.SelectLetters select -> network.within(40, () -> report.accept(select(select)));
            case ShareEffect.MoveLetters move ->
                network.<ShareResult>call(
                        Delivery.REPEATED,
                        respond -> respond.accept(append(move)),
                        result -> report.accept(result.orElse(new ShareResult.MoveFailed(QUEUE, move.id()))));
            default -> {}
        }
    }

    private List<Letter> read(long offset, int recordsMax) {
        return letters.subList((int) offset, (int) Math.min(letters.size(), offset + recordsMax));
    }

    private ShareResult scan(ShareEffect.Scan scan) {
        if (scan.offset() < 0) {
            return new ShareResult.Scanned(QUEUE, scan.id(), List.of(), 0, 0);
        }
        List<Long> offsets = scan.offsets().isEmpty()
                ? LongStream.range(scan.offset(), Math.min(letters.size(), scan.offset() + scan.recordsMax()))
                        .boxed()
                        .toList()
                : scan.offsets();
        List<StoredShareMessage> found =
                offsets.stream().map(it -> scanned(letters.get(it.intValue()))).toList();
        return new ShareResult.Scanned(
                QUEUE, scan.id(), found, offsets.isEmpty() ? scan.offset() : offsets.getLast() + 1, 0);
    }

    private ShareResult select(ShareEffect.SelectLetters select) {
        List<Letter> read = read(select.offset(), 1 + network.random.nextInt(select.recordsMax()));
        String source = select.task().getTopic();
        List<SelectedLetter> selected = read.stream()
                .filter(letter -> source.isEmpty() || source.equals(letter.source))
                .map(letter -> SelectedLetter.of(routed(letter, select.task())))
                .toList();
        return new ShareResult.LettersSelected(QUEUE, select.id(), selected, select.offset() + read.size(), 0);
    }

    /** Appends as a partition does, which takes a write with an epoch that it has already seen for a duplicate. */
    private ShareResult append(ShareEffect.MoveLetters move) {
        if (move.target().topicId() == FIRST_SOURCE_ID + SOURCES.size()) {
            return new ShareResult.DestinationDeleted(QUEUE, move.id());
        }
        List<Long> producer = List.of(move.target().topicId(), move.write().producerId());
        if (Optional.ofNullable(epochsByTargetAndProducer.get(producer))
                .filter(epoch -> epoch >= move.write().epoch())
                .isEmpty()) {
            epochsByTargetAndProducer.put(producer, move.write().epoch());
            move.letters().forEach(location -> onMoved(letterAt(location), move.target()));
        }
        return new ShareResult.LettersMoved(QUEUE, move.id(), Set.of());
    }

    private void onMoved(Letter letter, PartitionKey target) {
        check(!letter.isMoved(), letter, "was moved twice");
        check(!letter.isDeleted, letter, "was moved after its deletion");
        check(target.topicId() == FIRST_SOURCE_ID + SOURCES.indexOf(letter.source), letter, "went to another queue");
        Long previous = lastMovedByKey.put(letter.key, letter.location.offset());
        check(!keepsOrder || previous == null || previous < letter.location.offset(), letter, "was overtaken");
        letter.movedAtMillis = network.nowMillis();
    }

    private static void check(boolean condition, Letter letter, String problem) {
        if (!condition) {
            throw new Violation("letter " + letter.location.offset() + " " + problem);
        }
    }
}
