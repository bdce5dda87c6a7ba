package io.millrace.samples.guides;

import io.millrace.client.MillraceClient;
import io.millrace.client.serialization.Serdes;
import io.millrace.protocol.Bytes;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * The surroundings of one example: the variables, methods and topics that the text of its page assumes. An example
 * extends this class, so it sees the protected members, and its own declarations hide them.
 */
public abstract class Fixture implements AutoCloseable {
    /** What to expect of the one example on the page that contains {@code text}. Any other example must just return. */
    sealed interface Expectation {
        String text();
    }

    /** The example returns, and has this result then or later. */
    record Returns(String text, BooleanSupplier result) implements Expectation {}

    /** The example does not return. The test waits for the result, and then ends it by closing the fixture. */
    record Loops(String text, BooleanSupplier result) implements Expectation {}

    /** The example is compiled, but does not run. */
    record CannotRun(String text, String reason) implements Expectation {}

    protected final String brokers = GuideExamplesTest.MILLRACE.cluster().bootstrap();
    protected final MillraceClient client = GuideExamplesTest.MILLRACE.cluster().client();
    protected final String password = "secret";

    /** What the example has printed. */
    final ByteArrayOutputStream output = new ByteArrayOutputStream();

    /** The statements of the example. */
    protected abstract void run() throws Exception;

    /** Prepares the broker, which has no topics. */
    void setUp() {}

    List<Expectation> expectations() {
        return List.of();
    }

    /** Creates a topic with one partition and these records. */
    final void createTopic(String topic, String... values) {
        client.admin().createTopic(topic, 1, 1);
        try (var producer = client.newProducer(Serdes.string(), Serdes.string())) {
            for (String value : values) {
                producer.send(topic, "key", value).join();
            }
        }
    }

    final BooleanSupplier prints(String line) {
        return () -> output.toString(StandardCharsets.UTF_8).lines().anyMatch(line::equals);
    }

    /** The result that a topic has a committed record with this value. */
    final BooleanSupplier writes(String topic, String value) {
        return () -> client.reader(topic, 0).fetch(0).join().records().stream()
                .anyMatch(record -> Bytes.utf8(value).equals(record.value()));
    }

    @Override
    public void close() {
        client.close();
    }
}
