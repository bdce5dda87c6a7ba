package io.millrace.requests.standby;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.v1.Checkpoint;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class CheckpointTakerTest {
    @Test
    void omitsEachNameWhoseTopicWasDeletedDuringTheCall() {
        ClusterMetadata first = metadata(Map.of("kept", 1L, "deleted", 2L, "early", 3L, "late", 4L));
        var read = List.of(
                topic("kept", 1), topic("deleted", 2), topic("early", 5), topic("late", 4), topic("created", 6));
        ClusterMetadata last = metadata(Map.of("kept", 1L, "early", 5L, "created", 6L, "late", 7L));

        assertThat(CheckpointTaker.withoutDeleted(read, first, last))
                .containsExactly(topic("kept", 1), topic("created", 6));
    }

    private static Checkpoint.Topic topic(String name, long id) {
        return Checkpoint.Topic.newBuilder()
                .setName(name)
                .setId(Long.toString(id))
                .build();
    }

    private static ClusterMetadata metadata(Map<String, Long> ids) {
        TreeMap<String, TopicMetadata> topics = new TreeMap<>();
        ids.forEach((name, id) -> topics.put(
                name, new TopicMetadata(name, id, new UUID(0, id), 1, List.of(List.of(1)), new TreeMap<>())));
        return new ClusterMetadata(
                Optional.empty(), 0, OptionalInt.empty(), new TreeMap<>(), new TreeSet<>(), topics, 10);
    }
}
