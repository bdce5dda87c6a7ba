package io.millrace.partition.sim;

import io.millrace.partition.log.LogSettings;
import io.millrace.partition.raft.RaftSettings;
import java.util.SplittableRandom;

/**
 * The parameters of a simulation, derived from its seed.
 *
 * @param size the number of bootstrap voters
 * @param learners the number of other nodes that may join
 * @param log settings with small segments, so that rolling, truncation across segments and recovery happen often
 * @param cacheBytesMax the size of the entry cache; with a small cache, reads go to the files
 * @param behindBytes the amount of unwritten data at which a leader stops accepting proposals
 * @param proposeEveryMicros the mean time between proposals
 */
record Scenario(
        long seed,
        int size,
        int learners,
        Faults faults,
        RaftSettings settings,
        LogSettings log,
        int cacheBytesMax,
        long behindBytes,
        long proposeEveryMicros) {
    private static final int[] SIZES = {1, 2, 2, 3, 3, 3, 3, 5, 5, 5};

    static Scenario ofSeed(long seed) {
        return ofSeed(seed, SIZES[new SplittableRandom(~seed).nextInt(SIZES.length)]);
    }

    static Scenario ofSeed(long seed, int size) {
        SplittableRandom random = new SplittableRandom(seed);
        Faults faults = Faults.MIXES.get(random.nextInt(Faults.MIXES.size()));
        long commitNoticeMillis = new long[] {0, 10, 50}[random.nextInt(3)];
        RaftSettings roomy = RaftSettings.DEFAULT;
        RaftSettings settings = new RaftSettings(
                        roomy.heartbeatMillis(),
                        roomy.electionTimeoutMillisMin(),
                        // a narrow range causes many split votes
                        random.nextBoolean() ? roomy.electionTimeoutMillisMax() : 520,
                        commitNoticeMillis,
                        random.nextBoolean() ? roomy.appendBytesMax() : 200 + random.nextInt(800),
                        random.nextBoolean() ? roomy.inflightBytesMax() : 400 + random.nextInt(2_400),
                        random.nextBoolean() ? roomy.inflightMessagesMax() : 2 + random.nextInt(4));
        LogSettings log = new LogSettings(
                300 + random.nextInt(3_000),
                100 + random.nextInt(500),
                random.nextBoolean() ? 0 : random.nextInt(2_000));
        int cacheBytesMax = new int[] {0, 400, 4_000, 1 << 20}[random.nextInt(4)];
        long behindBytes = random.nextBoolean() ? 1 << 20 : 500 + random.nextInt(2_000);
        int learners = random.nextInt(3);
        long proposeEveryMicros = 10_000L << random.nextInt(5);
        long quiesceAfterMillis = new long[] {0, 100, 500, RaftSettings.NEVER}[random.nextInt(4)];
        long readLeaseMillis = random.nextBoolean() ? 450 : 0;
        // the longer timeout would hide late members
        boolean isPatient = random.nextBoolean() && !faults.areSlowDisksAtMost();
        long patienceMillis = isPatient ? 2_000 : 0;
        return new Scenario(
                seed,
                size,
                learners,
                faults,
                settings.withQuiesceAfterMillis(quiesceAfterMillis)
                        .withReadLeaseMillis(readLeaseMillis)
                        .withPatienceMillis(patienceMillis),
                log,
                cacheBytesMax,
                behindBytes,
                proposeEveryMicros);
    }

    /** Returns this scenario with {@link Faults#MOVES} and enough spare nodes for reassignments. */
    Scenario moving() {
        return new Scenario(
                seed,
                Math.min(size, 3),
                3,
                Faults.MOVES,
                settings,
                log,
                cacheBytesMax,
                behindBytes,
                proposeEveryMicros);
    }

    /** Returns this scenario for a group that shares brokers with other groups and may have any bootstrap voters. */
    Scenario onBrokers(Faults befallsBrokers, long requestEveryMicros) {
        return new Scenario(
                seed,
                size,
                learners,
                befallsBrokers,
                settings.withReadLeaseMillis(0),
                log,
                cacheBytesMax,
                behindBytes,
                requestEveryMicros);
    }

    @Override
    public String toString() {
        return "seed " + seed + ": " + size + " voters, " + learners + " learners, " + faults.name()
                + ", a request every " + proposeEveryMicros + " µs, " + settings + ", " + log + ", cache "
                + cacheBytesMax
                + ", behind " + behindBytes;
    }
}
