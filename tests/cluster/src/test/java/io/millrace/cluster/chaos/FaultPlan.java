package io.millrace.cluster.chaos;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.Set;

/**
 * Generates all faults of a run from one seed. Faults may overlap, so at times there is no quorum and nothing is
 * acknowledged.
 */
public final class FaultPlan {
    private static final long FIRST_MILLIS = 3_000;
    private static final long INTERVAL_MILLIS_MIN = 2_000;
    private static final long INTERVAL_MILLIS_MAX = 14_000;
    private static final long DURATION_MILLIS_MIN = 1_000;
    private static final long DURATION_MILLIS_MAX = 15_000;
    /** The limit for a link cut and for the time between two. A stall until the cut ends must stand out. */
    private static final long LINK_MILLIS_MAX = 50_000;

    private static final long DISK_MILLIS_MIN = 8_000;
    private static final long DISK_MILLIS_MAX = 30_000;
    private static final long PERIOD_MILLIS = 30_000;

    private FaultPlan() {}

    /**
     * Generates a plan.
     *
     * @param millis the length of the run, by which all faults have ended
     * @param spacing multiplies the time between the faults of whole brokers
     * @return the faults in order of their start
     */
    static List<Fault> of(long seed, int brokers, long millis, int spacing) {
        Random random = new Random(seed);
        List<Fault> plan = brokerFaults(random, brokers, millis, spacing);
        boolean oneWay = random.nextBoolean();
        for (long at = random.nextLong(FIRST_MILLIS, LINK_MILLIS_MAX); at < millis; oneWay = !oneWay) {
            int from = 1 + random.nextInt(brokers);
            int to = 1 + (from + random.nextInt(brokers - 1)) % brokers;
            long duration = Math.min(millis - at, random.nextLong(DURATION_MILLIS_MIN, LINK_MILLIS_MAX));
            Fault.Kind kind = oneWay ? Fault.Kind.LINK_ONE_WAY : Fault.Kind.LINK;
            plan.add(new Fault(kind, at, duration, List.of(from, to), random.nextBoolean()));
            at += duration + random.nextLong(INTERVAL_MILLIS_MAX, LINK_MILLIS_MAX);
        }
        plan.sort(Comparator.comparingLong(Fault::beginMillis));
        return plan;
    }

    /**
     * Generates one fault of each group for every 30 s. Only one broker loses data, because the cluster survives only the
     * damage of a minority. A broker with a faulty disk is not killed or paused, because a process can neither die nor
     * start on it.
     */
    public static List<Fault> oneOfEach(List<List<Fault.Kind>> groups, Random random, long millis) {
        List<Fault> plan = new ArrayList<>();
        boolean hasDiskFaults = groups.stream().anyMatch(group -> group.contains(Fault.Kind.DISK_HANGS));
        for (long start = 0; start + 2 * FIRST_MILLIS < millis; start += PERIOD_MILLIS) {
            long available = Math.min(PERIOD_MILLIS, millis - start) - FIRST_MILLIS;
            for (List<Fault.Kind> group : groups) {
                Fault.Kind kind = group.get(random.nextInt(group.size()));
                long duration = group.contains(Fault.Kind.STORE_DOWN)
                        ? available / 2
                        : random.nextLong(DURATION_MILLIS_MIN, available / 2);
                int drawn = group.contains(Fault.Kind.DISK_HANGS) ? 3 : 1 + random.nextInt(hasDiskFaults ? 2 : 3);
                int broker = plan.stream()
                        .filter(earlier -> kind.destroysData() && earlier.kind().destroysData())
                        .mapToInt(Fault::broker)
                        .findFirst()
                        .orElse(drawn);
                List<Integer> brokers = switch (kind) {
                    case LINK, LINK_ONE_WAY -> List.of(broker, 1 + broker % 3);
                    case STORE_DOWN, STORE_HANGS, STORE_DENIES -> List.of();
                    default -> List.of(broker);
                };
                if (!kind.destroysData() || start == 0) {
                    plan.add(new Fault(
                            kind,
                            start + FIRST_MILLIS + random.nextLong(available - duration),
                            duration,
                            brokers,
                            group.contains(Fault.Kind.LINK) && random.nextBoolean()));
                }
            }
        }
        return plan;
    }

    /**
     * Adds faults of disks and clocks, one at a time. They replace the kills of the same broker, because a process can
     * neither die nor start on a hung disk.
     */
    static List<Fault> withMachineFaults(List<Fault> others, Set<Fault.Kind> available, long seed, long millis) {
        Random random = new Random(31 * seed);
        List<Fault> plan = new ArrayList<>(others);
        List<Fault.Kind> kinds = new ArrayList<>();
        for (long at = FIRST_MILLIS; ; ) {
            if (kinds.isEmpty()) {
                kinds.addAll(available);
                Collections.shuffle(kinds, random);
            }
            Fault.Kind kind = kinds.remove(0);
            boolean all = kind == Fault.Kind.POWER_LOSS && random.nextBoolean();
            long duration = all ? DURATION_MILLIS_MIN : random.nextLong(DISK_MILLIS_MIN, DISK_MILLIS_MAX);
            Fault fault = new Fault(kind, at, duration, all ? List.of(1, 2, 3) : List.of(1 + random.nextInt(3)), false);
            if (fault.endMillis() > millis) {
                return plan;
            }
            plan.removeIf(other -> other.kind() == Fault.Kind.KILL
                    && fault.brokers().contains(other.broker())
                    && other.beginMillis() <= fault.endMillis()
                    && other.endMillis() + DURATION_MILLIS_MAX >= fault.beginMillis());
            plan.add(fault);
            at = fault.endMillis() + random.nextLong(DURATION_MILLIS_MAX, DISK_MILLIS_MAX);
        }
    }

    private static List<Fault> brokerFaults(Random random, int brokers, long millis, int spacing) {
        List<Fault> plan = new ArrayList<>();
        List<Fault.Kind> kinds = new ArrayList<>();
        long at = FIRST_MILLIS;
        while (true) {
            if (kinds.isEmpty()) { // use every kind once before repeating any
                kinds.addAll(List.of(Fault.Kind.KILL, Fault.Kind.PAUSE, Fault.Kind.PARTITION, Fault.Kind.ONE_WAY));
                Collections.shuffle(kinds, random);
            }
            long duration = DURATION_MILLIS_MIN + random.nextLong(DURATION_MILLIS_MAX - DURATION_MILLIS_MIN);
            Fault fault = new Fault(
                    kinds.remove(0), at, duration, List.of(1 + random.nextInt(brokers)), random.nextBoolean());
            if (fault.endMillis() > millis) {
                return plan;
            }
            plan.add(fault);
            at += spacing * (INTERVAL_MILLIS_MIN + random.nextLong(INTERVAL_MILLIS_MAX - INTERVAL_MILLIS_MIN));
        }
    }
}
