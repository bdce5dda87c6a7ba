package io.millrace.common.net;

import io.millrace.common.memory.InFlightKind;
import io.millrace.common.memory.LargeArrays;
import io.millrace.common.memory.MemoryPool;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The rules that decide which large frames a {@link ReceiveMemoryPool} receives at the same time
 * (docs/dev/requests.md#the-network-layer).
 *
 * <p>An admitted frame has a <em>reservation</em> of its declared length in the in-flight pool, so it can finish. The
 * other frames wait. Groups of senders are served round robin, and each group's frames in order. A group gets its {@link
 * MemoryPool#fairShare} of what its account has left, so that another group need not wait for it.
 *
 * <p>Not thread-safe, except for {@link Frame#onProgress}.
 */
final class FrameAdmission {
    static final int TICKS_PER_SECOND = 4;

    /** A frame keeps pace if it would be complete within this many seconds, which is the default receive timeout. */
    private static final int PACE_SECONDS = 30;

    /** The highest combined rate of the frames that lose their reservations in one check, in bytes per second. */
    private static final int STALLED_RATE_MAX = 16 << 10;

    /** Frames up to this size have groups of their own, so that they never wait behind large ones. */
    static final int SMALL_BYTES_MAX = 128 << 10;

    enum State {
        WAITING,
        ADMITTED,
        /**
         * The frame has lost its reservation. It may fill the buffer that it has, and must ask again for a larger one.
         */
        STALLED
    }

    /** How a connection has received its latest large frame. */
    enum History {
        /** It has not completed one. An attacker's new connections, which never do, thus cannot delay the others. */
        NONE,
        /** It took a second or more while other frames were waiting. */
        SLOW,
        FAST
    }

    /**
     * The frames that wait for each other.
     *
     * @param holder the principal or address
     * @param account the holder's account in the in-flight pool
     */
    record Group(Object holder, String account, History history, boolean isSmall) {}

    /** One request for a reservation, compared by identity. */
    static final class Frame {
        private final Group group;
        private final int length;
        private final Runnable onChange;
        private volatile State state = State.WAITING;
        private long sequence;
        private int ticksAdmitted;

        // Both start again from zero whenever another 1/PACE_SECONDS of the frame has arrived.
        private int ticksBehind;
        private final AtomicLong recentBytes = new AtomicLong();

        /** @param onChange called when the frame is admitted or loses its reservation */
        Frame(Group group, int length, Runnable onChange) {
            this.group = group;
            this.length = length;
            this.onChange = onChange;
        }

        State state() {
            return state;
        }

        History historyIfComplete() {
            return ticksAdmitted < TICKS_PER_SECOND ? History.FAST : History.SLOW;
        }

        void onProgress(int bytes) {
            recentBytes.addAndGet(bytes);
        }
    }

    private record SlowFrame(Frame frame, long bytesPerSecond) {}

    private final long bytesMax;
    private final InFlightKind memory;
    private final Set<Frame> admitted = new LinkedHashSet<>();
    private final Map<Group, Long> admittedByGroup = new HashMap<>();
    private long admittedBytes;

    /** The groups are in the order of their next turns. */
    private final Map<Group, Set<Frame>> waitingByGroup = new LinkedHashMap<>();

    private final NavigableMap<Long, Frame> waitingByArrival = new TreeMap<>();
    private long lastSequence;
    private long ticksSinceStall;

    /** @param bytesMax a cap on all reservations, in addition to the pool */
    FrameAdmission(long bytesMax, InFlightKind memory) {
        this.memory = memory;
        this.bytesMax = bytesMax;
    }

    int waitingCount() {
        return waitingByArrival.size();
    }

    void add(Frame frame) {
        if (waitingByGroup.isEmpty() && fitsShare(frame) && fitsLimit(frame)) {
            admit(frame);
            return;
        }
        frame.sequence = ++lastSequence;
        waitingByArrival.put(frame.sequence, frame);
        waitingByGroup
                .computeIfAbsent(frame.group, first -> new LinkedHashSet<>())
                .add(frame);
        admitInTurn();
    }

    /** Removes a frame in any state, because it is complete or its connection has ended. */
    void remove(Frame frame) {
        dequeue(frame);
        release(frame);
        admitInTurn();
    }

    /** Advances the time. Call it only while frames are waiting, because a slow sender does no harm otherwise. */
    void tick() {
        List<SlowFrame> slow = new ArrayList<>();
        for (Frame frame : admitted) {
            frame.ticksAdmitted++;
            long bytes = frame.recentBytes.get();
            if (bytes > frame.length / PACE_SECONDS) {
                frame.recentBytes.addAndGet(-bytes);
                frame.ticksBehind = 0;
            } else if (++frame.ticksBehind >= TICKS_PER_SECOND) {
                slow.add(new SlowFrame(frame, bytes * TICKS_PER_SECOND / frame.ticksBehind));
            }
        }
        if (++ticksSinceStall >= TICKS_PER_SECOND && !slow.isEmpty()) {
            ticksSinceStall = 0;
            stallSlowest(slow);
            admitNewest();
            admitInTurn();
        }
    }

    /**
     * When hundreds of producers share a slow link, all of them are behind. Replacing them all would only spread the
     * link over more unfinished frames. The slowest frame therefore loses its reservation, and further ones only as
     * long as they have contributed almost nothing together. That includes all silent and trickling senders.
     */
    private void stallSlowest(List<SlowFrame> slow) {
        slow.sort(Comparator.comparingLong(SlowFrame::bytesPerSecond));
        long lostRate = 0;
        for (int i = 0; i < slow.size(); i++) {
            lostRate += slow.get(i).bytesPerSecond();
            if (i > 0 && lostRate > STALLED_RATE_MAX) {
                return;
            }
            Frame frame = slow.get(i).frame();
            release(frame);
            frame.state = State.STALLED;
            frame.onChange.run();
        }
    }

    /**
     * A waiting sender cannot be judged, because it is not read. If an attacker has queued thousands of frames, each of
     * them would stall for a second before a later client had its turn. Lost reservations therefore go to the newest
     * frames.
     */
    private void admitNewest() {
        for (Frame frame : List.copyOf(waitingByArrival.descendingMap().values())) {
            if (fitsShare(frame) && fitsLimit(frame)) {
                admit(frame);
            }
        }
    }

    /** Admits the waiting frames that fit now. */
    void admitInTurn() {
        for (Frame next = nextInTurn(); next != null; next = nextInTurn()) {
            admit(next);
            Set<Frame> rest = waitingByGroup.remove(next.group);
            if (rest != null) {
                waitingByGroup.put(next.group, rest);
            }
        }
    }

    /** Only small frames overtake a frame that waits for the cap, which could otherwise starve. */
    private @Nullable Frame nextInTurn() {
        boolean isBlocked = false;
        for (Set<Frame> frames : waitingByGroup.values()) {
            Frame oldest = frames.iterator().next();
            if ((!isBlocked || oldest.group.isSmall()) && fitsShare(oldest)) {
                if (fitsLimit(oldest)) {
                    return oldest;
                }
                isBlocked = true;
            }
        }
        return null;
    }

    private boolean fitsLimit(Frame frame) {
        return admittedBytes + reservedBytes(frame) <= bytesMax;
    }

    /** A group's only frame may exceed the share, so a frame of any size can start. */
    private boolean fitsShare(Frame frame) {
        String account = frame.group.account();
        long own = admittedByGroup.getOrDefault(frame.group, 0L);
        if (own == 0) {
            return frame.group.isSmall()
                    ? memory.allowsGrowth(account, frame.length)
                    : memory.admits(account, frame.length);
        }
        long leftByOthers = own + Math.min(memory.available(account), bytesMax - admittedBytes);
        return own + reservedBytes(frame) <= MemoryPool.fairShare(leftByOthers, 0);
    }

    /** A frame that is larger than a share of the cap counts as one share. Two such frames never fit together. */
    private long reservedBytes(Frame frame) {
        return Math.min(frame.length, MemoryPool.fairShare(bytesMax, 0));
    }

    private void admit(Frame frame) {
        dequeue(frame);
        admitted.add(frame);
        count(frame.group, reservedBytes(frame));
        memory.add(frame.group.account(), LargeArrays.wasteOf(frame.length));
        frame.state = State.ADMITTED;
        frame.onChange.run();
    }

    private void dequeue(Frame frame) {
        if (waitingByArrival.remove(frame.sequence) != null) {
            waitingByGroup.computeIfPresent(frame.group, (group, frames) -> {
                frames.remove(frame);
                return frames.isEmpty() ? null : frames;
            });
        }
    }

    private void release(Frame frame) {
        if (admitted.remove(frame)) {
            count(frame.group, -reservedBytes(frame));
            memory.add(frame.group.account(), -LargeArrays.wasteOf(frame.length));
        }
    }

    private void count(Group group, long bytes) {
        memory.add(group.account(), bytes);
        admittedBytes += bytes;
        admittedByGroup.merge(group, bytes, (own, more) -> own + more == 0 ? null : own + more);
    }
}
