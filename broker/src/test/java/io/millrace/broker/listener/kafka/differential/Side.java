package io.millrace.broker.listener.kafka.differential;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.ApiMessage;
import io.millrace.testing.Await;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.SocketException;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** One run of a scenario, against Kafka or Millrace. A scenario does not know which. */
final class Side implements AutoCloseable {
    static final String NO_TOPIC_ID = "AAAAAAAAAAAAAAAAAAAAAA";
    static final long SEED = Long.getLong("differential.seed", 1);

    private static final Pattern TEMPORARY =
            Pattern.compile("\"(NOT_COORDINATOR|COORDINATOR_NOT_AVAILABLE|COORDINATOR_LOAD_IN_PROGRESS"
                    + "|CONCURRENT_TRANSACTIONS|NOT_LEADER_OR_FOLLOWER|LEADER_NOT_AVAILABLE)\"");

    record Topic(String name, String id) {}

    final Random random = new Random(SEED);
    final Transcript transcript;

    /** The APIs that had a compared response in this run's version. */
    final Set<ApiKeys> covered = EnumSet.noneOf(ApiKeys.class);

    private final Callable<KafkaTestClient> connector;
    private final Map<String, KafkaTestClient> connections = new HashMap<>();
    private final Map<ApiKeys, Integer> versions;
    private final String prefix;

    Side(Callable<KafkaTestClient> connector, Map<ApiKeys, Integer> versions, String prefix) {
        this.connector = connector;
        this.versions = versions;
        this.prefix = prefix;
        this.transcript = new Transcript(prefix);
    }

    /** Returns the lowest or the highest version that Millrace serves, depending on the run. */
    int version(ApiKeys api) {
        return versions.get(api);
    }

    /** Adds a prefix that only this run uses. It is the same on both sides, and reports omit it. */
    String name(String name) {
        return prefix + name;
    }

    /** Prepares a request; see {@link Messages#json}. Pass bytes and batches as {@code byte[]}. */
    Call request(ApiKeys api, String template, Object... arguments) {
        return new Call(api, Messages.json(template, arguments));
    }

    /** Compares a value that the scenario has derived from responses. */
    void compare(String step, Object value) {
        transcript.add(step, Messages.JSON.valueToTree(value));
    }

    /** Creates a topic with settings like {@code name=value}, and waits until its partitions serve. */
    Topic createTopic(String name, int partitions, String... settings) {
        return createTopicNamed(name(name), partitions, settings);
    }

    /** Like {@link #createTopic}, but adds no prefix. */
    Topic createTopicNamed(String name, int partitions, String... settings) {
        List<JsonNode> configs = Stream.of(settings)
                .map(setting -> Messages.json("{name: ?, value: ?}", (Object[]) setting.split("=", 2)))
                .toList();
        JsonNode created = request(
                        ApiKeys.CREATE_TOPICS,
                        "{timeoutMs: 60000, topics: [{name: ?, numPartitions: ?, replicationFactor: 1, configs: ?}]}",
                        name,
                        partitions,
                        configs)
                .version(7)
                .get();
        assertThat(succeeded(created)).as("%s", created).isTrue();
        Topic topic = new Topic(name, created.findValue("topicId").asText());
        transcript.alias(topic.id(), "id of " + name.replace(prefix, ""));
        for (int partition = 0; partition < partitions; partition++) {
            fetch(topic, partition, 0, 0).version(13).until(Side::succeeded).get();
        }
        return topic;
    }

    Call produce(Topic topic, int partition, byte[] batch) {
        return request(
                ApiKeys.PRODUCE,
                "{acks: -1, timeoutMs: 60000, topicData: [{name: ?, topicId: ?, partitionData: [{index: ?, records: ?}]}]}",
                topic.name(),
                topic.id(),
                partition,
                batch);
    }

    Call fetch(Topic topic, int partition, long offset, int isolationLevel) {
        return request(
                ApiKeys.FETCH,
                "{isolationLevel: ?, topics: [{topic: ?, topicId: ?, "
                        + "partitions: [{partition: ?, fetchOffset: ?, partitionMaxBytes: 1048576}]}]}",
                isolationLevel,
                topic.name(),
                topic.id(),
                partition,
                offset);
    }

    /** Returns whether every error code in a response is NONE. */
    static boolean succeeded(JsonNode response) {
        return response.isObject()
                && !Pattern.compile("rrorCode\":\"(?!NONE)")
                        .matcher(response.toString())
                        .find();
    }

    /** Closes a connection. The next request on it opens a new one. */
    void disconnect(String connection) {
        try {
            connections.remove(connection).close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        List.copyOf(connections.keySet()).forEach(this::disconnect);
    }

    /** A request. By default it is repeated while a leader or coordinator is not ready. */
    final class Call {
        private final ApiKeys api;
        private final ObjectNode fields;
        private int version;
        private String connection = "default";
        private Predicate<JsonNode> done =
                response -> !TEMPORARY.matcher(response.toString()).find();
        private KafkaTestClient.Sent sent;

        private Call(ApiKeys api, JsonNode fields) {
            this.api = api;
            this.fields = (ObjectNode) fields;
            this.version = Side.this.version(api);
        }

        /** Replaces top-level fields. */
        Call with(String template, Object... arguments) {
            fields.setAll((ObjectNode) Messages.json(template, arguments));
            return this;
        }

        Call version(int other) {
            version = other;
            return this;
        }

        /** Uses the connection of that name, which is opened on first use. */
        Call on(String name) {
            connection = name;
            return this;
        }

        /** Repeats the request until the condition holds. The scenario fails if it never does. */
        Call until(Predicate<JsonNode> condition) {
            done = done.and(condition);
            return this;
        }

        /** Accepts the first response, even with a temporary error. */
        Call once() {
            done = response -> true;
            return this;
        }

        /** Sends the request without waiting for the response. */
        Call send() throws Exception {
            if (!connections.containsKey(connection)) {
                connections.put(connection, connector.call());
            }
            sent = connections.get(connection).send(Messages.request(api, version, fields), version);
            return this;
        }

        /** Returns the response without comparing it, or the text {@code disconnected}. */
        JsonNode get() {
            return Await.until(api.name + " has the expected response", this::exchange, done);
        }

        /** Returns the response, and compares all of it. */
        JsonNode compare(String step) {
            return compare(step, response -> response);
        }

        /** Returns the response, and compares a part, such as the scenario's own entries in a listing. */
        JsonNode compare(String step, Function<JsonNode, Object> part) {
            JsonNode response = get();
            if (version == Side.this.version(api)) {
                covered.add(api);
            }
            Side.this.compare(api.name + " v" + version + " " + step, part.apply(response));
            return response;
        }

        private JsonNode exchange() throws Exception {
            JsonNode response;
            try {
                if (sent == null) {
                    send();
                }
                response = Messages.toJson(connections.get(connection).receive(sent, ApiMessage.class), version);
            } catch (EOFException | SocketException closed) {
                disconnect(connection);
                response = fields.textNode("disconnected");
            }
            sent = null;
            return response;
        }
    }
}
