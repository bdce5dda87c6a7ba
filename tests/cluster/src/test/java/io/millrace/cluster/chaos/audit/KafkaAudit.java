package io.millrace.cluster.chaos.audit;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The comparison of the events that a {@code VerifiableProducer} and a {@code VerifiableConsumer} have printed. The
 * producer's values are increasing numbers. The consumer is the only member of its group, and has read from offset 0.
 */
public final class KafkaAudit {
    private record Position(int partition, long offset) implements Comparable<Position> {
        static Position of(JsonNode event) {
            return new Position(
                    event.path("partition").asInt(), event.path("offset").asLong());
        }

        @Override
        public int compareTo(Position other) {
            return partition == other.partition
                    ? Long.compare(offset, other.offset)
                    : Integer.compare(partition, other.partition);
        }
    }

    private final List<String> problems = new ArrayList<>();
    private final Map<Position, Long> consumed = new TreeMap<>();
    private final Map<Integer, Long> committed = new HashMap<>();

    private KafkaAudit() {}

    /** Returns a description of each record that was lost, duplicated, reordered or delivered after its commit. */
    public static List<String> problems(List<JsonNode> producer, List<JsonNode> consumer) {
        KafkaAudit audit = new KafkaAudit();
        consumer.forEach(audit::onConsumerEvent);
        audit.checkOrder();
        named("producer_send_success", producer).forEach(audit::checkAcknowledged);
        return audit.problems;
    }

    public static List<JsonNode> named(String name, List<JsonNode> events) {
        return events.stream()
                .filter(event -> event.path("name").asText().equals(name))
                .toList();
    }

    private void onConsumerEvent(JsonNode event) {
        String name = event.path("name").asText();
        if (name.equals("record_data")) {
            Position position = Position.of(event);
            long value = event.path("value").asLong();
            Long before = consumed.put(position, value);
            if (before != null && before != value) {
                problems.add("changed: " + position + " was " + before + " and then " + value);
            } else if (position.offset() < committed.getOrDefault(position.partition(), 0L)) {
                problems.add("delivered after its commit: " + position);
            }
        } else if (name.equals("offsets_committed") && event.path("success").asBoolean()) {
            for (JsonNode offset : event.path("offsets")) {
                Position position = Position.of(offset);
                committed.put(position.partition(), position.offset());
            }
        }
    }

    private void checkOrder() {
        Map<Long, Position> positions = new HashMap<>();
        Map<Integer, Long> highest = new HashMap<>();
        consumed.forEach((position, value) -> {
            Position first = positions.putIfAbsent(value, position);
            if (first != null) {
                problems.add("duplicated: " + value + " is at " + first + " and " + position);
            } else if (highest.merge(position.partition(), value, Math::max) > value) {
                problems.add("reordered: " + value + " at " + position + " follows a later record");
            }
        });
    }

    private void checkAcknowledged(JsonNode event) {
        Position position = Position.of(event);
        Long value = event.path("value").asLong();
        if (!value.equals(consumed.get(position))) {
            problems.add("lost: " + value + " was acknowledged at " + position + "; read " + consumed.get(position));
        }
    }
}
