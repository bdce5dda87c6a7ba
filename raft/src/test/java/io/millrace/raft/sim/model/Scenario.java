package io.millrace.raft.sim.model;

import io.millrace.protocol.FlushPolicy;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.sim.environment.FaultProfile;
import java.util.SplittableRandom;

/**
 * The parameters of a simulation, derived from its seed.
 *
 * @param size the number of bootstrap voters
 * @param learners the number of other nodes that may join
 * @param log settings with small segments, so that rolling, truncation across segments and recovery happen often
 * @param cacheBytesMax the size of the entry cache; with a small cache, reads go to the files
 * @param proposeEveryMicros the mean time between proposals
 */
public record Scenario(
        long seed,
        int size,
        int learners,
        FaultProfile faults,
        RaftSettings settings,
        LogSettings log,
        int cacheBytesMax,
        long proposeEveryMicros) {
    private static final int[] SIZES = {1, 2, 2, 3, 3, 3, 3, 5, 5, 5};

    public static Scenario ofSeed(long seed) {
        return ofSeed(seed, SIZES[new SplittableRandom(~seed).nextInt(SIZES.length)]);
    }

    public static Scenario ofSeed(long seed, int size) {
        SplittableRandom random = new SplittableRandom(seed);
        FaultProfile faults = FaultProfile.PROFILES.get(random.nextInt(FaultProfile.PROFILES.size()));
        long commitNoticeMillis = new long[] {0, 10, 50}[random.nextInt(3)];
        RaftSettings defaults = RaftSettings.DEFAULT;
        RaftSettings settings = new RaftSettings(
                defaults.heartbeatMillis(),
                defaults.electionTimeoutMillisMin(),
                // a narrow range causes many split votes
                random.nextBoolean() ? defaults.electionTimeoutMillisMax() : 520,
                commitNoticeMillis,
                random.nextBoolean() ? defaults.appendBytesMax() : 200 + random.nextInt(800),
                random.nextBoolean() ? defaults.inflightBytesMax() : 400 + random.nextInt(2_400),
                random.nextBoolean() ? defaults.inflightMessagesMax() : 2 + random.nextInt(4));
        LogSettings log = new LogSettings(
                300 + random.nextInt(3_000),
                100 + random.nextInt(500),
                random.nextBoolean() ? 0 : random.nextInt(2_000));
        int cacheBytesMax = new int[] {0, 400, 4_000, 1 << 20}[random.nextInt(4)];
        int learners = random.nextInt(3);
        long proposeEveryMicros = 10_000L << random.nextInt(5);
        long quiesceAfterMillis = new long[] {0, 100, 500, RaftSettings.NEVER}[random.nextInt(4)];
        // Tests pin seeds that expose rare bugs. Without this unused draw, those seeds would mean other scenarios.
        random.nextBoolean();
        // the longer timeout would hide late members
        boolean hasSilenceTimeout = random.nextBoolean() && !faults.hasOnlySlowDisks();
        long leaderSilenceTimeoutMillis = hasSilenceTimeout ? 2_000 : 0;
        return new Scenario(
                seed,
                size,
                learners,
                faults,
                settings.withQuiesceAfterMillis(quiesceAfterMillis)
                        .withLeaderSilenceTimeoutMillis(leaderSilenceTimeoutMillis),
                log,
                cacheBytesMax,
                proposeEveryMicros);
    }

    /** Returns this scenario with {@link FaultProfile#REASSIGNMENTS} and enough spare nodes for reassignments. */
    public Scenario withReassignments() {
        return new Scenario(
                seed,
                Math.min(size, 3),
                3,
                FaultProfile.REASSIGNMENTS,
                settings,
                log,
                cacheBytesMax,
                proposeEveryMicros);
    }

    /** Returns this scenario for a group that shares brokers with other groups and may have any bootstrap voters. */
    public Scenario onBrokers(FaultProfile brokerFaults, long requestEveryMicros) {
        return new Scenario(seed, size, learners, brokerFaults, settings, log, cacheBytesMax, requestEveryMicros);
    }

    public Scenario withSettings(RaftSettings raft) {
        return new Scenario(seed, size, learners, faults, raft, log, cacheBytesMax, proposeEveryMicros);
    }

    public Scenario withFlush(FlushPolicy policy) {
        return new Scenario(
                seed, size, learners, faults, settings, log.withFlush(policy), cacheBytesMax, proposeEveryMicros);
    }

    @Override
    public String toString() {
        return "seed " + seed + ": " + size + " voters, " + learners + " learners, " + faults.name()
                + ", a request every " + proposeEveryMicros + " µs, " + settings + ", " + log + ", cache "
                + cacheBytesMax;
    }
}
