package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.ExpressionAuthors;
import io.millrace.coordinator.format.Identity;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredDeadLetterAuthor;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredLanes;
import io.millrace.coordinator.format.StoredReceipt;
import io.millrace.coordinator.format.StoredShareGroup;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareMessages;
import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.format.StoredShareReset;
import io.millrace.coordinator.format.StoredTransition;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.InvariantViolation;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.lane.LaneTable;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.StateBytes;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.security.Principal;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The replicated state of one share group. {@link #apply} changes it, both during replay and for new decisions. The
 * exceptions are {@code MessageIntake} and {@code RetryLanes}, which change it directly and then {@link #log} an
 * equivalent record.
 *
 * <p>A truncated log can start with records that refer to messages or chunks that were added before its start. The
 * replay ignores those references. The state is complete in the end, because the log also has a checkpoint that repeats
 * all values.
 */
public final class ShareGroupState {
    private static final StoredDelivery FINISHED =
            StoredDelivery.newBuilder().setStatus(Status.FINISHED).build();
    private static final int MESSAGES_PER_RECORD = 250;
    private static final int CHUNKS_PER_RECORD = 8;
    private static final int RECEIPTS_MAX = 1_000;
    private static final int RECEIPT_OFFSETS_MAX = 20_000;

    /** A receipt without its member id and offsets. */
    private static final int RECEIPT_BYTES = 160;

    /** The heap of the header for each byte of its encoding, with the settings that are parsed from it. */
    public static final int HEADER_BYTES_FACTOR = 4;

    public final String name;
    public final GroupMemory memory;
    public final Demand demand;

    /**
     * How far the group has scanned each partition. Every message below a position is finished, tracked or in a lane.
     * This holds after a failover too, because the messages and the position of a scan commit together. Only a reset
     * moves a partition's position back.
     */
    public final NavigableMap<PartitionKey, StoredCursor> cursors = new TreeMap<>();

    /**
     * The tracked messages by sequence, which is the order of delivery within a key. A new message has a higher
     * sequence than all others. Its status changes only as {@link #mayEnter} and {@link #mayFinish} allow.
     */
    public final MessageMap ranges = new MessageMap();

    public final LaneTable lanes = new LaneTable();

    /**
     * The latest settlements, oldest first. A consumer that has lost a response repeats its settlement, and the lease
     * is gone by then. Without a receipt it gets LEASE_EXPIRED, which is safe, so old receipts may be dropped.
     */
    public final ArrayDeque<StoredReceipt> receipts = new ArrayDeque<>();

    /**
     * The values that belong to the whole group, such as its owner and its overrides of settings. Its write number
     * never falls, and is at least that of every WRITING message.
     */
    StoredShareGroup header = StoredShareGroup.getDefaultInstance();

    /** Always derived from the overrides in {@link #header}. */
    ShareSettings settings = ShareSettings.DEFAULT;

    /**
     * Whether the state is incomplete. A delivery could then skip or reorder messages, so the group decides nothing
     * until it is deleted.
     */
    boolean damaged;

    /** What the group holds of the coordinator's limit on tracked messages. It is not stored. */
    int reserved;

    private final ShareContext context;

    /** The messages with each outcome since the group was loaded. They are not stored. */
    private final Map<ShareEffect.Outcome, Long> outcomes = new EnumMap<>(ShareEffect.Outcome.class);

    /** The number of offsets in all {@link #receipts}. */
    private int receiptOffsets;

    private long receiptBytes;

    /** The sum of {@link MessageRange#textBytes} over all {@link #ranges}. */
    private long textBytes;
    /** The number of messages in all {@link #ranges}. */
    private int trackedCount;
    /** Null during replay, and after a change that requires a new index. */
    private @Nullable MessageIndex index;

    public ShareGroupState(String name, ShareContext context) {
        this.name = name;
        this.context = context;
        this.memory = new GroupMemory(this, context);
        this.demand = new Demand(context);
    }

    public StoredShareGroup header() {
        return header;
    }

    public ShareSettings settings() {
        return settings;
    }

    public boolean damaged() {
        return damaged;
    }

    public int reserved() {
        return reserved;
    }

    public void setReserved(int reserved) {
        this.reserved = reserved;
    }

    /**
     * Returns the index, and builds it if necessary. After a replay, that starts the timers of all leases, so that
     * their holders can outlast a failover. The index is built again after a change of settings, a reset or the
     * deletion of a topic, and the leases then keep their deadlines.
     */
    public MessageIndex index() {
        if (index == null) {
            index = new MessageIndex(settings);
            for (MessageRange message : ranges) {
                index.add(message, context.nowMillis);
            }
        }
        return index;
    }

    public void apply(StoredShareRecord record) {
        switch (record.getTypeCase()) {
            case GROUP -> {
                if (!record.getGroup().getOverridesMap().equals(header.getOverridesMap())) {
                    settings = ShareSettings.of(record.getGroup().getOverridesMap());
                    discardIndex();
                }
                header = record.getGroup();
            }
            case CURSOR -> cursors.put(keyOf(record.getCursor()), record.getCursor());
            case MESSAGES -> RangeEncoding.forEach(record.getMessages(), this::applyMessage);
            case LANES -> lanes.apply(record.getLanes());
            case TRANSITION -> applyTransition(record.getTransition());
            case RECEIPT -> applyReceipt(record.getReceipt());
            case TOPIC_DELETED -> {
                long id = record.getTopicDeleted();
                cursors.values().removeIf(cursor -> cursor.getTopicId() == id || cursor.getDeadLetterTopicId() == id);
                // Messages that were redriven from a deleted dead-letter topic stay, until a read reports them lost.
                removeMessages(message -> message.stored.getTopicId() == id);
                lanes.removePartitions(partition -> partition.topicId() == id);
                discardIndex();
            }
            case RESET -> applyReset(record.getReset());
            case DAMAGED -> damaged = true;
            case TOMBSTONE, TYPE_NOT_SET ->
                throw new IllegalStateException("unexpected record: " + record.getTypeCase());
        }
    }

    /** Returns the principal that created the group. */
    public Owner owner() {
        return new Owner(header.getOwner(), header.getOwnerExempt());
    }

    /** Returns the identity for background work. The group's creator may have no rights on its topics. */
    public RunAs consumer() {
        return new RunAs(
                new Owner(header.getConsumer(), false), header.getConsumerHost(), header.getConsumerMechanism());
    }

    /**
     * Stores the group's <i>consumer</i>, which is the identity with which its scans and dead-letter writes run. It is
     * the principal of the latest heartbeat, or of a later poll that got messages. For the same principal, only a
     * joining member updates the host. Otherwise, members on different hosts would cause a write with each heartbeat.
     */
    public void recordConsumer(RunAs runAs, boolean joins) {
        StoredShareGroup.Builder changed = header.toBuilder()
                .setConsumer(runAs.owner().principal())
                .setConsumerHost(runAs.host())
                .setConsumerMechanism(runAs.mechanism());
        if (!changed.getConsumer().equals(header.getConsumer())
                || (joins && !changed.build().equals(header))) {
            write(changed);
        }
    }

    /** Returns the user that last set dead.letter.topic or turned on copying, if the topic and the user are known. */
    public Optional<RunAs> deadLetterAuthor() {
        StoredDeadLetterAuthor author = header.getDeadLetterAuthor();
        boolean isCurrent = header.hasDeadLetterAuthor()
                && author.getTopic().equals(settings.deadLetterTopic())
                && author.getCopiesRecords() == settings.copiesDeadLetters();
        return isCurrent
                ? Optional.of(new RunAs(
                        new Owner(author.getPrincipal(), false),
                        author.getHost(),
                        author.getMechanism(),
                        author.getCertificate()))
                : Optional.empty();
    }

    /**
     * Returns the identity that replaces an unknown {@link #deadLetterAuthor}: the group's creator, or else its latest
     * consumer. A restored group can have neither, and then has only the rights of an anonymous client.
     */
    public RunAs assumedAuthor() {
        if (!header.getOwner().isEmpty() && !header.getOwner().equals(header.getConsumer())) {
            return new RunAs(owner(), "", "");
        }
        return header.getConsumer().isEmpty()
                ? new RunAs(new Owner(Principal.ANONYMOUS.toString(), false), "", "")
                : consumer();
    }

    /** Returns the users whose rights on schemas apply to the group's expressions. */
    public ExpressionAuthors expressionAuthors() {
        return ExpressionAuthors.newBuilder()
                .putAllBySetting(header.getExpressionAuthorsMap())
                .setCreator(CommonMessages.encode(assumedAuthor()))
                .setConsumer(CommonMessages.encode(consumer()))
                .build();
    }

    /** Replaces the author in a header whose overrides are complete. */
    public static StoredShareGroup.Builder withAuthor(StoredShareGroup.Builder header, Optional<Identity> author) {
        ShareSettings settings = ShareSettings.of(header.getOverridesMap());
        if (author.isEmpty() || settings.deadLetterTopic().isEmpty()) {
            return header.clearDeadLetterAuthor();
        }
        return header.setDeadLetterAuthor(StoredDeadLetterAuthor.newBuilder()
                .setPrincipal(author.get().getPrincipal())
                .setHost(author.get().getHost())
                .setMechanism(author.get().getMechanism())
                .setCertificate(author.get().getCertificate())
                .setTopic(settings.deadLetterTopic())
                .setCopiesRecords(settings.copiesDeadLetters()));
    }

    /** Returns the highest sequence in use, or 0. The sequences of finished messages above it are used again. */
    public long lastSequence() {
        return ranges.isEmpty() ? 0 : ranges.last().sequence() + ranges.last().size() - 1;
    }

    public int trackedCount() {
        return trackedCount;
    }

    /** Returns how many tracked messages are neither deliverable nor leased. */
    public int waitingCount() {
        return trackedCount - index().flows.deliverableCount() - index().leaseCount();
    }

    /** Returns a range for each tracked message, in the order of sequences and for reading only. */
    public Stream<MessageRange> messages() {
        return ranges.stream().flatMap(MessageRange::singles);
    }

    /**
     * Returns the first offset whose record the group may still read, for each partition in which its cursor has a
     * position. A failed message stays tracked until its dead letter is written. A redriven message needs its record in
     * the dead-letter topic, and not the original. A damaged group returns no partitions. Takes linear time.
     */
    public Map<PartitionKey, Long> firstNeededOffsets() {
        Map<PartitionKey, Long> offsets = new TreeMap<>();
        if (damaged) {
            return offsets;
        }
        cursors.forEach((key, cursor) -> {
            if (cursor.getDeadLetterTopicId() == 0 && cursor.getPosition() >= 0) {
                offsets.put(key, lanes.startOffset(key, cursor.getPosition()));
            }
        });
        BiConsumer<PartitionKey, Long> keep =
                (partition, offset) -> offsets.computeIfPresent(partition, (key, first) -> Math.min(first, offset));
        messages().map(MessageRange::location).forEach(at -> keep.accept(at.payloadPartition(), at.payloadOffset()));
        cursors.values().stream()
                .filter(cursor -> cursor.getDeadLetterTopicId() != 0 && cursor.getPosition() < cursor.getEndOffset())
                .forEach(redrive ->
                        keep.accept(new PartitionKey(redrive.getDeadLetterTopicId(), 0), redrive.getPosition()));
        return offsets;
    }

    public static PartitionKey keyOf(StoredCursor cursor) {
        return new PartitionKey(cursor.getTopicId(), cursor.getPartition());
    }

    /** Returns the group's use of memory, in tracked messages. */
    public int cost() {
        return trackedCount + lanes.cost() + index().flows.cost();
    }

    public int freeLeases(PartitionKey partition) {
        return settings.partitionLeasesMax() - index().leaseCount(partition);
    }

    public void applyMessage(StoredShareMessage stored) {
        add(new MessageRange(stored));
    }

    /** Adds a range. In a replay, it can replace a message with the same sequence. */
    public void add(MessageRange range) {
        MessageRange replaced = ranges.get(range.sequence());
        trackedCount += replaced == null ? range.size() : 0;
        textBytes += range.textBytes() - (replaced == null ? 0 : replaced.textBytes());
        ranges.put(range.sequence(), range);
        if (index != null) {
            index.add(range, context.nowMillis);
        }
    }

    private void remove(MessageRange range) {
        ranges.delete(range.sequence());
        trackedCount -= range.size();
        textBytes -= range.textBytes();
    }

    /**
     * Drops the index, so that its next use builds it again. Each message gets a range of its own, because new settings
     * such as key order or a time to live may require that.
     */
    private void discardIndex() {
        index = null;
        lanes.markAll();
        List.copyOf(ranges).forEach(range -> split(range, position -> true));
    }

    /**
     * Replaces a range with its parts, and returns them. The stored state does not change.
     *
     * @param startsPart whether a new part starts at a position in the range
     */
    public List<MessageRange> split(MessageRange range, IntPredicate startsPart) {
        List<MessageRange> parts = new ArrayList<>(2);
        int from = 0;
        for (int position = 1; position < range.size(); position++) {
            if (startsPart.test(position)) {
                parts.add(range.part(from, position));
                from = position;
            }
        }
        if (from == 0) {
            return List.of(range);
        }
        parts.add(range.part(from, range.size()));
        parts.forEach(part -> ranges.put(part.sequence(), part));
        if (index != null) {
            index.replace(range, parts, context.nowMillis);
        }
        return parts;
    }

    /** Splits ranges where necessary, and returns those with exactly the selected messages. */
    public List<MessageRange> select(Collection<MessageRange> candidates, Predicate<StoredShareMessage> isSelected) {
        List<MessageRange> selected = new ArrayList<>();
        for (MessageRange range : candidates) {
            for (MessageRange part : split(
                    range,
                    at -> isSelected.test(range.messages.get(at)) != isSelected.test(range.messages.get(at - 1)))) {
                if (isSelected.test(part.stored)) {
                    selected.add(part);
                }
            }
        }
        return selected;
    }

    /** Compares the counters with the ranges, in linear time. */
    public void checkInvariants() {
        int[] byStatus = new int[Status.FINISHED_VALUE + 1];
        long nextSequence = 0;
        long allTextBytes = 0;
        for (MessageRange range : ranges) {
            InvariantViolation.check(range.sequence() >= nextSequence, name, "ranges do not overlap");
            nextSequence = range.sequence() + range.size();
            allTextBytes += range.textBytes();
            byStatus[Math.min(range.delivery.getStatusValue(), Status.FINISHED_VALUE)] += range.size();
        }
        FlowIndex flows = index().flows;
        int schedulable = flows.queuedCount() + flows.isolatedCount();
        InvariantViolation.check(
                IntStream.of(byStatus).sum() == trackedCount
                        && allTextBytes == textBytes
                        && byStatus[Status.LEASED_VALUE] == index().leaseCount()
                        && byStatus[Status.DELAYED_VALUE] == index().delayedCount,
                name,
                "the budget counts each tracked message once");
        InvariantViolation.check(
                settings.keyOrdered()
                        ? schedulable <= byStatus[Status.AVAILABLE_VALUE]
                        : schedulable == byStatus[Status.AVAILABLE_VALUE],
                name,
                "only key order keeps an available message from the scheduler");
    }

    /** Ignores unknown sequences, because a truncated log can start after the record that added a message. */
    private void applyTransition(StoredTransition transition) {
        for (int i = 0; i < transition.getSequencesCount(); i++) {
            long sequence = transition.getSequences(i);
            long end = sequence + (transition.getCountsCount() == 0 ? 1 : transition.getCounts(i));
            // A decision always names whole ranges, and only the first sequence of a range finds it.
            while (sequence < end) {
                MessageRange range = ranges.get(sequence);
                sequence += range == null ? 1 : range.size();
                if (range != null) {
                    setDelivery(range, transition.getDelivery());
                }
            }
        }
    }

    private void setDelivery(MessageRange range, StoredDelivery delivery) {
        lanes.markLanesBehind(range.stored);
        if (delivery.getStatus() == Status.FINISHED) {
            remove(range);
        } else {
            textBytes += range.textBytes(delivery) - range.textBytes();
        }
        if (index != null) {
            index.transition(range, delivery, context.nowMillis);
        } else {
            range.delivery = delivery;
            range.dueMillis = Long.MAX_VALUE; // The time of the previous state must not apply to a new lease.
        }
    }

    /** Failed messages and the write number stay, so that a write of dead letters is repeated exactly as it was. */
    private void applyReset(StoredShareReset reset) {
        Set<Long> removed = new HashSet<>(reset.getRemovedTopicIdsList());
        Map<PartitionKey, StoredCursor> changed = new TreeMap<>();
        reset.getCursorsList().forEach(cursor -> changed.put(keyOf(cursor), cursor));
        cursors.keySet().removeIf(key -> removed.contains(key.topicId()));
        cursors.putAll(changed);
        lanes.removePartitions(partition -> removed.contains(partition.topicId()) || changed.containsKey(partition));
        if (removeMessages(message -> message.status() != Status.FAILED
                && message.status() != Status.WRITING
                && (removed.contains(message.stored.getTopicId()) || changed.containsKey(message.source())))) {
            discardIndex();
        }
        // Delivery counts start again, so an old receipt would confirm the settlement of a new lease that has expired.
        receipts.clear();
        receiptOffsets = 0;
        receiptBytes = 0;
    }

    private boolean removeMessages(Predicate<MessageRange> condition) {
        List<MessageRange> removed = ranges.stream().filter(condition).toList();
        removed.forEach(this::remove);
        return !removed.isEmpty();
    }

    private void applyReceipt(StoredReceipt receipt) {
        receipts.addLast(receipt);
        receiptOffsets += receipt.getOffsetsCount();
        receiptBytes += bytesOf(receipt);
        while (receipts.size() > RECEIPTS_MAX || receiptOffsets > RECEIPT_OFFSETS_MAX) {
            dropOldestReceipt();
        }
    }

    private void dropOldestReceipt() {
        StoredReceipt oldest = receipts.removeFirst();
        receiptOffsets -= oldest.getOffsetsCount();
        receiptBytes -= bytesOf(oldest);
    }

    private static long bytesOf(StoredReceipt receipt) {
        return RECEIPT_BYTES + StateBytes.of(receipt.getMemberId()) + 12L * receipt.getOffsetsCount();
    }

    /** Charges the stored state to the owner, after dropping the receipts for which it has no memory. */
    public void chargeMemory() {
        memory.set(GroupMemory.Part.SETTINGS, (long) HEADER_BYTES_FACTOR * header.getSerializedSize());
        memory.set(GroupMemory.Part.PARTITIONS, GroupMemory.PARTITION_BYTES * cursors.size());
        memory.set(GroupMemory.Part.MESSAGES, GroupMemory.MESSAGE_BYTES * reserved + textBytes);
        trimReceipts(receipts.isEmpty() ? 0 : memory.receiptBytesMax());
        memory.set(GroupMemory.Part.RECEIPTS, receiptBytes);
    }

    public void trimReceipts(long bytesMax) {
        while (receiptBytes > bytesMax) {
            dropOldestReceipt();
        }
    }

    /** Returns the state without the receipts. Each record repeats current values, so any prefix is harmless. */
    public List<KeyedRecord<StoredShareRecord>> snapshot() {
        if (damaged) {
            return List.of(new KeyedRecord<>(name, newRecord().setDamaged(true).build()));
        }
        List<StoredShareRecord.Builder> records = new ArrayList<>();
        records.add(newRecord().setGroup(header));
        cursors.values().forEach(cursor -> records.add(newRecord().setCursor(cursor)));
        for (Iterator<MessageRange> rest = ranges.iterator(); rest.hasNext(); ) {
            StoredShareMessages.Builder chunk = StoredShareMessages.newBuilder();
            for (int count = 0; rest.hasNext() && count < MESSAGES_PER_RECORD; ) {
                MessageRange range = rest.next();
                count += range.size();
                RangeEncoding.add(range, chunk);
            }
            records.add(newRecord().setMessages(chunk));
        }
        for (Iterator<Lane.Chunk> rest = lanes.chunks().iterator(); rest.hasNext(); ) {
            StoredLanes.Builder part = StoredLanes.newBuilder();
            while (rest.hasNext() && part.getChunksCount() < CHUNKS_PER_RECORD) {
                part.addChunks(rest.next().toStored());
            }
            records.add(newRecord().setLanes(part));
        }
        return records.stream()
                .map(record -> new KeyedRecord<>(name, record.build()))
                .toList();
    }

    // New decisions.

    public static StoredShareRecord.Builder newRecord() {
        return StoredShareRecord.newBuilder();
    }

    /** Applies a record, and adds it to the output of the current event. */
    public void write(StoredShareRecord.Builder builder) {
        StoredShareRecord record = builder.build();
        apply(record);
        log(record);
    }

    /** Adds a record whose changes are already applied to the output of the current event. */
    public void log(StoredShareRecord record) {
        context.records.add(new KeyedRecord<>(name, record));
    }

    public void write(StoredShareGroup.Builder group) {
        write(newRecord().setGroup(group));
    }

    public void write(StoredCursor.Builder cursor) {
        write(newRecord().setCursor(cursor));
    }

    /**
     * Gives each message its next delivery state, with one record for each distinct state.
     *
     * @param next must depend only on the delivery state, because it is called once for a run of equal states
     */
    public void transition(Collection<MessageRange> targets, Function<MessageRange, StoredDelivery.Builder> next) {
        Map<StoredDelivery, StoredTransition.Builder> byDelivery = new LinkedHashMap<>();
        StoredDelivery previous = null;
        StoredTransition.Builder run = null;
        for (MessageRange message : targets) {
            if (run == null || !message.delivery.equals(previous)) {
                previous = message.delivery;
                run = byDelivery.computeIfAbsent(
                        next.apply(message).build(),
                        it -> StoredTransition.newBuilder().setDelivery(it));
            }
            InvariantViolation.check(mayEnter(message, run.getDelivery()), name, "a message follows its life cycle");
            addSequences(message, run);
            if (run.getDelivery().getStatus() == Status.FAILED) {
                split(message, position -> true); // Each dead letter can have another outcome.
            }
        }
        byDelivery.values().forEach(transition -> write(newRecord().setTransition(transition)));
    }

    /** Gives the successors of a key run the lease of its first message. */
    public void leaseSuccessors(List<MessageRange> run) {
        MessageRange first = run.get(0);
        InvariantViolation.check(
                first.status() == Status.LEASED
                        && index().withKey(first.stored.getKeyHash()).stream()
                                .limit(run.size())
                                .toList()
                                .equals(run),
                name,
                "a run has the oldest messages of its key");

        var transition = StoredTransition.newBuilder()
                .setDelivery(first.delivery.toBuilder().setIsSuccessor(true));
        run.subList(1, run.size()).forEach(successor -> addSequences(successor, transition));
        write(newRecord().setTransition(transition));
    }

    private void addSequences(MessageRange range, StoredTransition.Builder transition) {
        InvariantViolation.check(
                range.equals(ranges.get(range.sequence())), name, "a decision uses no range that was split");
        transition.addSequences(range.sequence()).addCounts(range.size());
    }

    /**
     * Returns whether a transition is legal; see the diagram in {@code LeaseManager}. The callers take their messages
     * from the index, so an illegal transition is always a bug, and cannot be caused by the contents of the log.
     */
    private boolean mayEnter(MessageRange message, StoredDelivery delivery) {
        Status next = delivery.getStatus();
        return switch (message.status()) {
            case AVAILABLE ->
                next == Status.LEASED
                        ? isNextOfKey(message, delivery)
                        : next == Status.DELAYED || next == Status.FAILED;
            case LEASED -> next != Status.WRITING && next != Status.FINISHED;
            case DELAYED ->
                next == Status.LEASED
                        ? message.acceptsLateAcknowledgement()
                        : next == Status.AVAILABLE || next == Status.FAILED;
            case FAILED -> next == Status.WRITING;
            // A write may have succeeded unnoticed, so its messages must not be delivered or join another write.
            // A letter returns to its dead-letter queue if its target is deleted, or if an operator skips it.
            case WRITING -> next == Status.AVAILABLE && message.delivery.hasMove();
            case FINISHED, UNRECOGNIZED -> false;
        };
    }

    /** Returns whether a message is the oldest of its key, or joins the key run of the poll that holds the oldest. */
    private boolean isNextOfKey(MessageRange message, StoredDelivery lease) {
        MessageRange oldest = index().oldestWithKeyOf(message);
        return oldest.equals(message)
                || (oldest.delivery.getIsPolled()
                        && oldest.delivery.getMemberId().equals(lease.getMemberId()));
    }

    private static boolean mayFinish(MessageRange message, ShareEffect.Outcome outcome) {
        return switch (outcome) {
            case ACKNOWLEDGED -> message.status() == Status.LEASED || message.acceptsLateAcknowledgement();
            case DISCARDED -> message.status() == Status.FAILED;
            case DEAD_LETTERED, REDRIVEN -> message.status() == Status.WRITING;
            case LOST -> true;
            case DELIVERED, RETRIED, POSTPONED, FILTER_FAILED, PRIORITY_FAILED, FAIRNESS_KEY_FAILED -> false;
        };
    }

    /** Removes messages for good, and counts them. */
    public void finish(Collection<MessageRange> targets, ShareEffect.Outcome outcome) {
        if (targets.isEmpty()) {
            return;
        }
        Map<PartitionKey, Long> counts = new TreeMap<>();

        for (MessageRange message : targets) {
            InvariantViolation.check(mayFinish(message, outcome), name, "the outcome of a message fits its status");
            counts.merge(message.partition(), (long) message.size(), Long::sum);
        }
        untrack(targets);
        demand.onFinished(MessageRange.countMessages(targets));
        counts.forEach((partition, count) -> countFinished(partition, outcome, count));
    }

    /** Stops tracking messages that are finished, or that the same event adds to lanes. */
    public void untrack(Collection<MessageRange> targets) {
        StoredTransition.Builder transition = StoredTransition.newBuilder().setDelivery(FINISHED);
        targets.forEach(range -> addSequences(range, transition));
        write(newRecord().setTransition(transition));
    }

    public void countFinished(PartitionKey partition, ShareEffect.Outcome outcome, long count) {
        StoredCursor cursor = cursors.get(partition);
        if (cursor != null && outcome == ShareEffect.Outcome.LOST) {
            write(cursor.toBuilder().setLost(cursor.getLost() + count));
        } else if (cursor != null && outcome == ShareEffect.Outcome.DEAD_LETTERED) {
            write(cursor.toBuilder().setDeadLettered(cursor.getDeadLettered() + count));
        }
        count(outcome, count);
    }

    public void count(ShareEffect.Outcome outcome, long count) {
        if (count > 0) {
            outcomes.merge(outcome, count, Long::sum);
            context.effects.add(new ShareEffect.Count(outcome, count));
        }
    }

    /** Returns how many messages have had each outcome since the group was loaded, without the counts of 0. */
    public Map<ShareEffect.Outcome, Long> outcomes() {
        return Collections.unmodifiableMap(outcomes);
    }
}
