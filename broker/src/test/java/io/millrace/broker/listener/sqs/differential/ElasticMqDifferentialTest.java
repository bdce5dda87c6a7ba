package io.millrace.broker.listener.sqs.differential;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.millrace.broker.listener.AllowList;
import io.millrace.broker.listener.sqs.SqsTestBase;
import io.millrace.testing.ElasticMqProcess;
import io.millrace.testing.Scale;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.sqs.SqsClient;

@Tag("slow")
class ElasticMqDifferentialTest extends SqsTestBase {
    private static ElasticMqProcess process;
    private static SqsClient elasticMq;

    @BeforeAll
    @Timeout(600) // includes the download
    static void startElasticMq(@TempDir Path logs) throws Exception {
        String java = System.getProperty("java.home") + "/bin/java";
        process =
                ElasticMqProcess.start(List.of(java, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m"), logs);
        elasticMq = clientOf(broker).endpointOverride(process.endpoint()).build();
    }

    @AfterAll
    static void stopElasticMq() {
        if (process != null) {
            elasticMq.close();
            process.close();
        }
    }

    @Test
    void queuesAreCreatedAndDeletedAlike() throws IOException {
        compare("Queues", SqsScenarios::queues);
    }

    @Test
    void attributesAndTagsAreAlike() throws IOException {
        compare("Attributes", SqsScenarios::attributes);
    }

    @Test
    void messagesAreValidatedAndReturnedAlike() throws IOException {
        compare("Messages", SqsScenarios::messages);
    }

    @Test
    void visibilityAndReceiptHandlesAreAlike() throws IOException {
        compare("Receiving", SqsScenarios::receiving);
    }

    @Test
    void batchesFailAlike() throws IOException {
        compare("Batches", SqsScenarios::batches);
    }

    @Test
    void fifoQueuesOrderAndDeduplicateAlike() throws IOException {
        compare("FifoParameters", SqsScenarios::fifoParameters);
        compare("FifoOrder", SqsScenarios::fifoOrder);
    }

    @Test
    void deadLettersAreAlike() throws IOException {
        compare("DeadLetters", SqsScenarios::deadLetters);
    }

    @TestFactory
    Stream<DynamicTest> randomCallsHaveTheSameResults() {
        return Scale.CURRENT.seeds(20).stream()
                .flatMap(seed -> Stream.of(false, true)
                        .map(isFifo -> dynamicTest(
                                "seed " + seed + (isFifo ? ", FIFO" : ", standard"),
                                () -> new RandomCalls(seed, isFifo, new SqsSide(sqs), new SqsSide(elasticMq)).run())));
    }

    private static void compare(String section, Consumer<SqsScenarios> scenario) throws IOException {
        SqsSide ours = new SqsSide(sqs);
        SqsSide theirs = new SqsSide(elasticMq);
        scenario.accept(new SqsScenarios(theirs));
        scenario.accept(new SqsScenarios(ours));

        List<String> differences = new ArrayList<>();
        ours.outcomes.forEach(
                (label, fields) -> differences.addAll(differences(label, fields, theirs.outcomes.get(label))));
        AllowList allowed = new AllowList(Files.readString(Path.of("src/test/resources/sqs-differences.txt")), section);
        differences.removeIf(allowed::allows);
        assertThat(String.join("\n", differences))
                .as("differences that sqs-differences.txt lacks")
                .isEmpty();
        assertThat(allowed.unused())
                .as("differences in sqs-differences.txt that are gone")
                .isEmpty();
    }

    /** If the outcomes differ, the other fields say nothing more. */
    private static List<String> differences(String label, Map<String, String> ours, Map<String, String> theirs) {
        Set<String> fields = new TreeSet<>(Set.of("outcome"));
        if (ours.get("outcome").equals(theirs.get("outcome"))) {
            fields.addAll(ours.keySet());
            fields.addAll(theirs.keySet());
        }
        return fields.stream()
                .filter(field -> !ours.getOrDefault(field, "absent").equals(theirs.getOrDefault(field, "absent")))
                .map(field -> label + " | " + field + " | " + ours.getOrDefault(field, "absent") + " | "
                        + theirs.getOrDefault(field, "absent"))
                .toList();
    }
}
