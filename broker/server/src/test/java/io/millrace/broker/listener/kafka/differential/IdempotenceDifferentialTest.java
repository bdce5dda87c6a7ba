package io.millrace.broker.listener.kafka.differential;

import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import org.junit.jupiter.api.Test;

class IdempotenceDifferentialTest extends DifferentialTest {
    IdempotenceDifferentialTest() {
        super(ApiKeys.INIT_PRODUCER_ID, ApiKeys.DESCRIBE_PRODUCERS);
    }

    @Test
    void retriesGapsAndEpochs() throws Exception {
        compare(side -> {
            Side.Topic topic = side.createTopic("a", 1);
            long id = newProducer(side);
            side.produce(topic, 0, Batches.idempotent(id, 0, 0, "a", "b")).compare("first");
            side.produce(topic, 0, Batches.idempotent(id, 0, 0, "a", "b")).compare("retry");
            side.produce(topic, 0, Batches.idempotent(id, 0, 0, "a")).compare("part of a written batch");
            side.produce(topic, 0, Batches.idempotent(id, 0, 3, "d")).compare("gap");
            side.produce(topic, 0, Batches.idempotent(id, 1, 2, "c")).compare("new epoch without a restart");
            side.produce(topic, 0, Batches.idempotent(id, 1, 0, "c")).compare("new epoch");
            side.produce(topic, 0, Batches.idempotent(id, 0, 2, "c")).compare("old epoch");
            for (int sequence = 1; sequence <= 6; sequence++) {
                side.produce(topic, 0, Batches.idempotent(id, 1, sequence, "e")).compare("next");
            }
            side.produce(topic, 0, Batches.idempotent(id, 1, 1, "e")).compare("retry of the sixth latest batch");
            side.fetch(topic, 0, 0, 0).compare("log");
            side.request(
                            ApiKeys.DESCRIBE_PRODUCERS,
                            "{topics: [{name: ?, partitionIndexes: [0, 1]}, {name: 'missing', partitionIndexes: [0]}]}",
                            topic.name())
                    .compare("producers");
        });
    }

    @Test
    void unknownProducerContinuesAtAnySequence() throws Exception {
        compare(side -> {
            Side.Topic topic = side.createTopic("a", 2);
            long id = newProducer(side);
            side.produce(topic, 0, Batches.idempotent(id, 0, 7, "a")).compare("empty log");
            side.produce(topic, 1, Batches.plain("x")).get();
            side.produce(topic, 1, Batches.idempotent(id, 3, Integer.MAX_VALUE, "a"))
                    .compare("last sequence");
            side.produce(topic, 1, Batches.idempotent(id, 3, 0, "b")).compare("wrapped sequence");
            side.produce(topic, 1, Batches.idempotent(id, 3, Integer.MAX_VALUE - 1, "c"))
                    .compare("never written");
            side.fetch(topic, 1, 0, 0).compare("log");
        });
    }

    private static long newProducer(Side side) {
        return side.request(ApiKeys.INIT_PRODUCER_ID, "{transactionalId: null}")
                .compare("new")
                .get("producerId")
                .asLong();
    }
}
