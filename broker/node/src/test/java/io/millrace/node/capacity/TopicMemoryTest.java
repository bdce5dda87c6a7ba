package io.millrace.node.capacity;

import static io.millrace.controller.api.PartitionAllowance.HEAP_BYTES_PER_PASSIVE_REPLICA;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.api.PartitionAllowance;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** The pool holds 1,000 replicas of broker 1. */
class TopicMemoryTest {
    private static final Owner EVE = Owner.ofAccount("User:eve");
    private static final Owner BOB = Owner.ofAccount("User:bob");

    private final MemoryPool pool = new MemoryPool("pool", 1_000 * HEAP_BYTES_PER_PASSIVE_REPLICA);
    private final TreeMap<String, TopicMetadata> topics = new TreeMap<>();
    private long index;
    private final TopicMemory memory = new TopicMemory(pool, 1, this::metadata);

    @Test
    void poolFollowsTheTopicsAndTheirOwners() {
        put("t", 10, 1, EVE);
        put("elsewhere", 10, 2, EVE);
        assertThat(pool.heldBy(EVE.account()))
                .isStrictlyBetween(10 * HEAP_BYTES_PER_PASSIVE_REPLICA, 11 * HEAP_BYTES_PER_PASSIVE_REPLICA);

        topics.remove("elsewhere");
        put("t", 20, 1, BOB);

        assertThat(pool.bytesByAccount()).containsOnlyKeys(BOB.account());
        assertThat(pool.used()).isEqualTo(20 * HEAP_BYTES_PER_PASSIVE_REPLICA);
        assertThat(memory.usage().held()).containsOnlyKeys(BOB.account()).containsValue(20L);
    }

    @Test
    void ownerWithAFullShareGetsOnlyDeadLetterTopics() {
        assertThat(memory.allowance("t", 809, EVE).partitionsMax()).isBetween(809L, 810L);
        put("t", 810, 1, EVE);

        assertThatThrownBy(() -> memory.allowance("u", 1, EVE)).hasMessageContaining("=topic_bytes");
        assertThatThrownBy(() -> memory.allowance("t", 811, BOB)).hasMessageContaining("User:eve");
        assertThatThrownBy(() -> memory.allowance("t.dlq.dlq", 1, EVE)).hasMessageContaining("=topic_bytes");
        assertThat(memory.allowance("t", 0, EVE).remainingFor("t", metadata())).isEqualTo(810);
        assertThat(memory.allowance("t.dlq", 1, EVE).remainingFor("t.dlq", metadata()))
                .isPositive();
        assertThat(memory.allowance("u", 150, BOB).owner()).isEqualTo(BOB.account());
    }

    @Test
    void otherStateAlsoLimitsACallerWithoutAFairShare() {
        pool.kind("offsets").add(MemoryPool.EXEMPT, pool.limit() / 2);

        assertThat(memory.allowance("t", 1, Owner.NONE).remainingFor("t", metadata()))
                .as("the limit for all concurrent requests together")
                .isEqualTo(450);
        assertThatThrownBy(() -> memory.allowance("t", 451, Owner.NONE)).hasMessageContaining("=topic_bytes");
    }

    @Test
    void superUsersConcurrentRequestsShareTheFreeMemoryAlsoForTopicsOfTenants() {
        put("t", 1, 1, EVE);
        put("u", 1, 1, EVE);
        PartitionAllowance second = memory.allowance("u", 600, Owner.NONE);

        put("t", 600, 1, EVE);

        assertThat(second.remainingFor("u", metadata())).isLessThan(600);
    }

    private void put(String name, int partitions, int broker, Owner owner) {
        topics.put(
                name,
                new TopicMetadata(
                        name,
                        ++index,
                        new UUID(0, index),
                        1,
                        Collections.nCopies(partitions, List.of(broker)),
                        new TreeMap<>(),
                        new TreeMap<>(),
                        new TreeMap<>(),
                        owner.account()));
        memory.refresh();
    }

    private ClusterMetadata metadata() {
        return new ClusterMetadata(
                Optional.empty(), 0, OptionalInt.empty(), new TreeMap<>(), new TreeSet<>(), topics, index);
    }
}
