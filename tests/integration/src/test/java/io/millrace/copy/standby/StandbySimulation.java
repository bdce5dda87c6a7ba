package io.millrace.copy.standby;

import static io.millrace.copy.CopyException.refuseIf;
import static io.millrace.copy.standby.StandbyMessages.roleOf;

import io.millrace.copy.CopyException;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.Origin;
import io.millrace.copy.standby.ModelCluster.ModelTopic;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.ClusterRole.Kind;
import io.millrace.protocol.standby.ClusterRole.Peer;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;

/**
 * Runs the real {@link Switchover} on two model clusters. Before any call, a command may be killed, or paused while
 * producers, old copiers and other commands run. Commands run on a random cluster, so half have the wrong direction.
 */
public final class StandbySimulation {
    private enum Mode {
        /** Nothing may be exported, and there are never two primaries. */
        PLANNED,
        /** No offset may be acknowledged twice. */
        FAILOVERS,
        /** Tiny gaps and forced resumes. Still, no record may be lost. */
        CARELESS
    }

    private record Write(String topic, long offset, int value) {}

    private record Copier(ModelCluster target, ClusterRole held) {}

    private final Random random;
    private final Mode mode;
    private final List<ModelCluster> clusters;
    private final List<Write> acknowledged = new ArrayList<>();
    private final Set<Integer> exported = new HashSet<>();
    private final List<Copier> copiers = new ArrayList<>();
    private boolean hasFaults;
    private int depth;
    private int lastId;

    private StandbySimulation(long seed) {
        random = new Random(seed);
        mode = Mode.values()[(int) (seed % 3)];
        clusters = List.of(
                new ModelCluster("east", random, this::interfere), new ModelCluster("west", random, this::interfere));
    }

    /** Returns the first violation in a range of seeds, or an empty string. */
    public static String findViolation(long from, long seeds) {
        for (long seed = from; seed < from + seeds; seed++) {
            try {
                new StandbySimulation(seed).run();
            } catch (IllegalStateException | CopyException e) {
                return "seed " + seed + ": " + e.getMessage();
            }
        }
        return "";
    }

    private void run() {
        clusters.get(0).create("orders");
        start(clusters.get(1));
        hasFaults = true;
        for (int i = 0; i < 100; i++) {
            step();
        }
        hasFaults = false;
        ModelCluster primary = heal();
        ModelCluster standby = other(primary);
        copy(start(standby), true);
        check(primary.topics.keySet().equals(standby.topics.keySet()), "the clusters have the same topics");
        primary.topics.forEach((name, topic) ->
                check(topic.readable().equals(standby.topic(name).readable()), "the clusters have the same records"));
        for (Write write : acknowledged) {
            check(
                    exported.contains(write.value)
                            || primary.topic(write.topic).readable().getOrDefault(write.offset, -1) == write.value,
                    "an acknowledged record is in both clusters or in an export");
        }
        check(mode != Mode.PLANNED || exported.isEmpty(), "a planned switch leaves no record behind");
    }

    /** Does what an operator would do, and returns the primary. */
    private ModelCluster heal() {
        clusters.stream()
                .filter(it -> it.role().kind() == Kind.PROMOTING)
                .forEach(it -> command(it).becomePrimary(it.role(), 0, Switchover.Cut.KEEP_ALL));
        ModelCluster primary = clusters.stream()
                .filter(it -> it.role().acceptsWrites() || it.role().kind() == Kind.DEMOTED)
                .max(Comparator.comparingLong(it -> it.role().epoch()))
                .orElseThrow();
        command(primary).resume(Optional.of(other(primary)), false);
        if (other(primary).role().kind() != Kind.STANDBY) {
            failBack(other(primary));
        }
        return primary;
    }

    private void interfere() {
        if (hasFaults) {
            refuseIf(random.nextInt(25) == 0, "killed");
            for (int steps = depth < 3 && random.nextInt(4) == 0 ? random.nextInt(12) : 0; steps > 0; steps--) {
                step();
            }
        }
    }

    private void step() {
        ModelCluster here = clusters.get(random.nextInt(2));
        depth++;
        try {
            switch (random.nextInt(12)) {
                case 0 -> start(here);
                case 1 -> promote(here);
                case 2 -> failOver(here);
                case 3 -> failBack(here);
                case 4 ->
                    command(here).resume(mode == Mode.CARELESS ? Optional.empty() : Optional.of(other(here)), false);
                case 5 -> command(here).demote(other(here));
                case 6, 7 -> copy(copiers.get(Math.max(0, copiers.size() - 1 - random.nextInt(3))), false);
                default -> produce(here);
            }
        } catch (CopyException expected) {
            // The command was killed or refused.
        }
        depth--;
        check(
                mode != Mode.PLANNED
                        || !clusters.stream().allMatch(it -> it.role().acceptsWrites()),
                "a planned switch never leaves two primaries");
    }

    private void produce(ModelCluster cluster) {
        if (cluster.role().acceptsWrites() && cluster.topics.size() < 3 && random.nextInt(8) == 0) {
            cluster.create("topic-" + ++lastId);
        }
        cluster.topics.forEach((name, topic) -> {
            if (cluster.admits(topic, 0, true)) {
                check(
                        mode == Mode.CARELESS
                                || acknowledged.stream()
                                        .noneMatch(it -> it.offset == topic.end && it.topic.equals(name)),
                        "no offset is acknowledged twice");
                acknowledged.add(new Write(name, topic.end, ++lastId));
                topic.stored.put(topic.end++, lastId);
            }
        });
    }

    private Copier start(ModelCluster here) {
        DescribeStandbyResponse source = other(here).describe();
        ClusterRole next =
                command(here).checkStart(here.describe(), new Peer(source.getClusterId(), "address"), roleOf(source));
        here.changeRole(next);
        copiers.add(new Copier(here, next));
        return copiers.get(copiers.size() - 1);
    }

    private void copy(Copier copier, boolean toTheEnd) {
        ModelCluster target = copier.target;
        other(target).topics.forEach((name, source) -> {
            String origin = CopierStore.encode(
                    new Origin(Lineage.originOf(copier.held), "" + source.uuid.getMostSignificantBits()));
            if (!target.topics.containsKey(name) && target.role().equals(copier.held)) {
                target.store.put(target.create(name).uuid.toString(), origin);
            }
            ModelTopic copy = target.topic(name);
            refuseIf(!origin.equals(target.store.get(copy.uuid.toString())), "the topic is not a copy");
            refuseIf(!target.admits(copy, copier.held.version(), !toTheEnd), "the copier is fenced");
            refuseIf(copy.end > source.end, "the copy is longer than its source");
            long until = toTheEnd ? source.end : random.nextLong(copy.end, source.end + 1);
            copy.stored.putAll(source.readable().subMap(copy.end, until));
            copy.end = until;
        });
    }

    private void promote(ModelCluster here) {
        Switchover.requireKind(here.role(), Kind.STANDBY);
        Copier copier = start(here);
        command(here).promote(copier.held, other(here), () -> copy(copier, true));
    }

    private void failOver(ModelCluster here) {
        ClusterRole role = roleOf(here.describe());
        Switchover.requireKind(role, Kind.STANDBY, Kind.PROMOTING, Kind.FAILING_BACK);
        if (mode != Mode.PLANNED || role.kind() == Kind.PROMOTING) {
            long lag =
                    other(here).topics.values().stream().mapToLong(it -> it.end).reduce(0, Math::max);
            command(here).becomePrimary(role, mode == Mode.CARELESS ? 2 : 10_000 + lag, Switchover.Cut.KEEP_ALL);
        }
    }

    private void failBack(ModelCluster here) {
        command(here)
                .failBack(
                        other(here),
                        plan -> {
                            interfere();
                            plan.tails()
                                    .forEach(tail -> exported.addAll(
                                            here.topic(tail.partition().topic())
                                                    .readable()
                                                    .subMap(tail.from(), tail.until())
                                                    .values()));
                        },
                        false);
    }

    private Switchover command(ModelCluster here) {
        return new Switchover(here, "process " + ++lastId);
    }

    private ModelCluster other(ModelCluster cluster) {
        return clusters.get(1 - clusters.indexOf(cluster));
    }

    private static void check(boolean holds, String property) {
        if (!holds) {
            throw new IllegalStateException("violated: " + property);
        }
    }
}
