package io.millrace.raft.sim.environment;

import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The kinds and rates of faults in a simulation.
 *
 * @param network the faults that affect messages
 * @param crashPoint the probability of a crash between two stages of performing an output
 * @param stalls the probability that a log read or a report of the log writer takes up to {@link #STALL_MICROS}
 * @param chaosEveryMicros the mean time between two injected faults
 * @param faultWeights the weights of the faults that {@code Chaos} injects
 */
public record FaultProfile(
        String name,
        Network network,
        double crashPoint,
        double stalls,
        long chaosEveryMicros,
        Map<Fault, Integer> faultWeights) {

    /**
     * The network faults. Probabilities are per message.
     *
     * @param longDelay the probability that a message takes up to {@link #longDelayMicros} instead of
     *     {@link #delayMicros}
     * @param inOrder whether messages between two members stay in order, as they do in Akka
     */
    public record Network(
            double loss,
            double duplication,
            double longDelay,
            long delayMicros,
            long longDelayMicros,
            boolean inOrder) {
        public static final Network GOOD = new Network(0, 0, 0, 2_000, 0, true);
    }

    public static final long STALL_MICROS = 4_000_000;

    public static final FaultProfile NONE =
            new FaultProfile("none", Network.GOOD, 0, 0, 1_000_000, Map.of(Fault.CHANGE_REQUESTED, 1));

    private static final Map<Fault, Integer> PARTITIONS =
            weights(Fault.NETWORK_HEALED, 4, Fault.NETWORK_PARTITION, 4, Fault.ONE_WAY_PARTITION, 2);
    private static final Map<Fault, Integer> CRASHES = weights(
            Fault.KILL,
            3,
            Fault.POWER_FAILURE,
            3,
            Fault.POWER_FAILURE_OF_ALL,
            1,
            Fault.POWER_FAILURE_IN_DISK_OPERATION,
            2);
    private static final Map<Fault, Integer> PAUSES = weights(Fault.PAUSE, 3, Fault.SUSPENSION, 1);
    private static final Map<Fault, Integer> DISK_ERRORS =
            weights(Fault.FSYNC_ERROR, 1, Fault.WRITE_ERROR, 1, Fault.DISK_FULL, 1);
    private static final Map<Fault, Integer> ALWAYS = weights(
            Fault.CHANGE_REQUESTED,
            3,
            Fault.TRANSFER_REQUESTED,
            1,
            Fault.PREFIX_TRUNCATION_REQUESTED,
            3,
            Fault.CAMPAIGN,
            2,
            Fault.CLOCK_JUMP,
            1,
            Fault.CLOCK_RATE,
            1);

    /** Reassignments combined with most other faults. */
    public static final FaultProfile REASSIGNMENTS = new FaultProfile(
            "moves",
            new Network(0.03, 0.05, 0.03, 10_000, 1_000_000, false),
            0.001,
            0.05,
            250_000,
            combine(
                    4,
                    weights(Fault.TARGET_SET, 1),
                    3,
                    PARTITIONS,
                    1,
                    PAUSES,
                    3,
                    CRASHES,
                    1,
                    DISK_ERRORS,
                    2,
                    weights(
                            Fault.TRANSFER_REQUESTED,
                            1,
                            Fault.PREFIX_TRUNCATION_REQUESTED,
                            2,
                            Fault.CAMPAIGN,
                            1,
                            Fault.SLOW_DISK,
                            1),
                    1,
                    weights(Fault.LOST_DISK, 1, Fault.BIT_FLIP, 1)));

    /** The profiles from which a seed selects. */
    public static final List<FaultProfile> PROFILES = List.of(
            new FaultProfile(
                    "calm",
                    Network.GOOD,
                    0,
                    0,
                    1_000_000,
                    weights(Fault.CHANGE_REQUESTED, 1, Fault.PREFIX_TRUNCATION_REQUESTED, 1)),
            new FaultProfile("slow disks", Network.GOOD, 0, 0.05, 500_000, weights(Fault.SLOW_DISK, 1)),
            new FaultProfile(
                    "lossy",
                    new Network(0.15, 0.05, 0, 5_000, 0, true),
                    0,
                    0,
                    1_000_000,
                    combine(1, weights(Fault.SLOW_DISK, 1), 1, ALWAYS)),
            new FaultProfile(
                    "reordering",
                    new Network(0.02, 0.1, 0.1, 20_000, 2_000_000, false),
                    0,
                    0.05,
                    300_000,
                    combine(4, PARTITIONS, 1, PAUSES, 2, CRASHES, 1, ALWAYS)),
            new FaultProfile(
                    "partitions",
                    new Network(0.01, 0.01, 0.01, 10_000, 1_000_000, true),
                    0,
                    0.05,
                    300_000,
                    combine(8, PARTITIONS, 1, PAUSES, 1, CRASHES, 1, ALWAYS)),
            new FaultProfile(
                    "pauses",
                    new Network(0.01, 0.01, 0, 5_000, 0, true),
                    0,
                    0.02,
                    300_000,
                    combine(8, PAUSES, 1, CRASHES, 1, ALWAYS, 8, weights(Fault.SLOW_DISK, 1))),
            new FaultProfile(
                    "crashes",
                    new Network(0.01, 0.01, 0, 5_000, 0, true),
                    0.002,
                    0.02,
                    250_000,
                    combine(8, CRASHES, 1, ALWAYS, 8, weights(Fault.SLOW_DISK, 1))),
            new FaultProfile(
                    "bad disks",
                    new Network(0.01, 0.01, 0, 5_000, 0, true),
                    0,
                    0.02,
                    250_000,
                    combine(
                            4,
                            CRASHES,
                            4,
                            DISK_ERRORS,
                            1,
                            ALWAYS,
                            4,
                            weights(Fault.SLOW_DISK, 1, Fault.BIT_FLIP, 4),
                            2,
                            weights(Fault.LOST_DISK, 1))),
            new FaultProfile(
                    "bit rot",
                    new Network(0.01, 0.01, 0, 5_000, 0, true),
                    0,
                    0.02,
                    250_000,
                    combine(4, PAUSES, 2, ALWAYS, 8, weights(Fault.BIT_FLIP, 1), 1, weights(Fault.KILL, 1))),
            new FaultProfile(
                    "churn",
                    new Network(0.02, 0.1, 0.1, 40_000, 1_500_000, false),
                    0.002,
                    0.1,
                    150_000,
                    combine(3, PARTITIONS, 1, PAUSES, 4, CRASHES, 2, ALWAYS, 1, weights(Fault.LOST_DISK, 1))),
            new FaultProfile(
                    "trims",
                    new Network(0.05, 0.05, 0.02, 10_000, 1_000_000, true),
                    0.001,
                    0.05,
                    150_000,
                    combine(
                            4,
                            weights(Fault.PREFIX_TRUNCATION_REQUESTED, 1),
                            1,
                            DISK_ERRORS,
                            4,
                            PARTITIONS,
                            1,
                            PAUSES,
                            2,
                            CRASHES,
                            1,
                            ALWAYS,
                            1,
                            weights(Fault.LOST_DISK, 1))),
            new FaultProfile(
                    "restless",
                    new Network(0.05, 0.05, 0.05, 15_000, 800_000, false),
                    0.004,
                    0.1,
                    150_000,
                    combine(
                            4,
                            PARTITIONS,
                            2,
                            PAUSES,
                            5,
                            CRASHES,
                            1,
                            DISK_ERRORS,
                            1,
                            ALWAYS,
                            1,
                            weights(Fault.BIT_FLIP, 1, Fault.LOST_DISK, 1))));

    private static final Network USUAL = new Network(0.01, 0.01, 0.005, 5_000, 500_000, true);

    /** The profiles for faults that affect whole brokers. */
    public static final List<FaultProfile> BROKER_PROFILES = List.of(
            new FaultProfile(
                    "brokers crash",
                    USUAL,
                    0.00002,
                    0.001,
                    1_500_000,
                    combine(
                            6,
                            CRASHES,
                            2,
                            PAUSES,
                            2,
                            PARTITIONS,
                            2,
                            weights(Fault.TRANSFER_REQUESTED, 1, Fault.PREFIX_TRUNCATION_REQUESTED, 2))),
            new FaultProfile(
                    "brokers are partitioned",
                    USUAL,
                    0,
                    0.001,
                    1_500_000,
                    combine(
                            8,
                            PARTITIONS,
                            1,
                            CRASHES,
                            2,
                            PAUSES,
                            2,
                            weights(Fault.TRANSFER_REQUESTED, 1, Fault.PREFIX_TRUNCATION_REQUESTED, 2))),
            new FaultProfile(
                    "brokers pause",
                    USUAL,
                    0,
                    0.001,
                    1_000_000,
                    combine(
                            8,
                            PAUSES,
                            1,
                            CRASHES,
                            1,
                            PARTITIONS,
                            2,
                            weights(Fault.SLOW_DISK, 1, Fault.PREFIX_TRUNCATION_REQUESTED, 2))),
            new FaultProfile(
                    "brokers lose their disks",
                    USUAL,
                    0.00001,
                    0.001,
                    1_500_000,
                    combine(
                            3,
                            weights(Fault.LOST_DISK, 1),
                            2,
                            CRASHES,
                            1,
                            PARTITIONS,
                            1,
                            weights(Fault.PREFIX_TRUNCATION_REQUESTED, 1))));

    public FaultProfile {
        faultWeights = new EnumMap<>(faultWeights);
    }

    /** Returns whether slow disks are the only fault, so that no election is justified. */
    public boolean hasOnlySlowDisks() {
        return network.equals(Network.GOOD)
                && crashPoint == 0
                && faultWeights.keySet().equals(Set.of(Fault.SLOW_DISK));
    }

    /** Builds a map from alternating faults and weights. */
    private static Map<Fault, Integer> weights(Object... faultsAndWeights) {
        Map<Fault, Integer> weights = new EnumMap<>(Fault.class);
        for (int i = 0; i < faultsAndWeights.length; i += 2) {
            weights.put((Fault) faultsAndWeights[i], (Integer) faultsAndWeights[i + 1]);
        }
        return weights;
    }

    /**
     * Combines alternating factors and weight maps. Each map's weights are scaled so that their sum is proportional to
     * its factor.
     */
    @SuppressWarnings("unchecked")
    private static Map<Fault, Integer> combine(Object... factorsAndWeights) {
        Map<Fault, Integer> all = new EnumMap<>(Fault.class);
        for (int i = 0; i < factorsAndWeights.length; i += 2) {
            int factor = (Integer) factorsAndWeights[i];
            Map<Fault, Integer> group = (Map<Fault, Integer>) factorsAndWeights[i + 1];
            int sum = group.values().stream().mapToInt(weight -> weight).sum();
            group.forEach((fault, weight) -> all.merge(fault, 100 * factor * weight / sum, Integer::sum));
        }
        return all;
    }
}
