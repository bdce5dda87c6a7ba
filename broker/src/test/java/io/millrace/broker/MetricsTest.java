package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.protocol.v1.AlterQuotaRequest;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.requests.metrics.PrometheusText;
import io.millrace.requests.metrics.PrometheusText.Family;
import io.millrace.testing.Await;
import io.millrace.testing.Checkout;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the Prometheus metrics of a real broker, and checks the documentation and the dashboard against them. */
@Tag("slow")
class MetricsTest extends SingleBrokerTestBase {
    private static final Path ROOT = Checkout.ROOT;
    private static final Pattern NAME_IN_EXPRESSION = Pattern.compile("\\b(millrace|jvm|process|system)_[a-z0-9_]+");

    private static Map<String, Family> scrape() throws Exception {
        HttpResponse<String> response = broker.http("/metrics");
        assertThat(response.statusCode()).isEqualTo(200);
        assertThat(response.headers().firstValue("Content-Type")).hasValue("text/plain; version=0.0.4; charset=UTF-8");
        return PrometheusText.parse(response.body());
    }

    private static double value(Map<String, Family> families, String name, String... labels) {
        Map<String, String> expectedLabels = labels.length == 0 ? Map.of() : Map.of(labels[0], labels[1]);
        return families.values().stream()
                .flatMap(family -> family.samples.stream())
                .filter(sample -> sample.name().equals(name) && sample.labels().equals(expectedLabels))
                .findFirst()
                .orElseThrow(() -> new AssertionError("no sample " + name + expectedLabels))
                .value();
    }

    @Test
    void concurrentScrapesSeeEachSeriesOnce() throws Exception {
        String topic = newTopic(1);
        messages.produce(records(topic, 0, value("a")));
        ExecutorService scrapers = Executors.newFixedThreadPool(4);
        Callable<Double> size = () -> value(scrape(), "millrace_log_bytes", "topic", topic);
        try {
            for (Future<Double> result : scrapers.invokeAll(Collections.nCopies(100, size))) {
                assertThat(result.get()).isNotNegative();
            }
        } finally {
            scrapers.shutdown();
        }
    }

    @Test
    void clientTrafficIsCountedByTopic() throws Exception {
        String topic = newTopic(1);
        Map<String, Family> before = scrape();
        messages.produce(records(topic, 0, value("a"), value("b"), value("c")));
        messages.produce(records(topic, 0, value("d")));
        messages.fetch(fetch(topic, 0, 1).build());
        messages.fetch(fetch(topic, 0, 4).build());
        assertThat(failure(() -> messages.fetch(fetch("no-such-topic", 0, 0).build()))
                        .reason())
                .isEqualTo(ErrorReason.UNKNOWN_TOPIC);

        Map<String, Family> after = scrape();

        assertThat(value(after, "millrace_produce_requests_total", "topic", topic))
                .isEqualTo(2);
        assertThat(value(after, "millrace_produce_records_total", "topic", topic))
                .isEqualTo(4);
        assertThat(value(after, "millrace_produce_bytes_total", "topic", topic)).isGreaterThan(100);
        assertThat(value(after, "millrace_fetch_requests_total", "topic", topic))
                .isEqualTo(2);
        assertThat(value(after, "millrace_fetch_records_total", "topic", topic)).isEqualTo(3);
        assertThat(value(after, "millrace_fetch_bytes_total", "topic", topic)).isGreaterThan(50);
        assertThat(value(after, "millrace_log_bytes", "topic", topic)).isGreaterThan(100);
        assertThat(value(after, "millrace_log_cache_bytes")).isGreaterThan(100);
        assertThat(value(after, "millrace_request_errors_total", "reason", "UNKNOWN_TOPIC"))
                .isPositive();
        for (String more : List.of(
                "millrace_produce_seconds_count",
                "millrace_fetch_seconds_count",
                "millrace_commit_seconds_count",
                "millrace_proposals_total",
                "millrace_proposed_requests_total")) {
            assertThat(value(after, more)).as(more).isEqualTo(value(before, more) + 2);
        }
        assertThat(value(after, "millrace_proposed_records_total"))
                .isEqualTo(value(before, "millrace_proposed_records_total") + 4);
        assertThat(value(after, "millrace_log_fsync_seconds_count"))
                .isGreaterThan(value(before, "millrace_log_fsync_seconds_count"));
        assertThat(value(after, "millrace_hard_state_fsync_seconds_count")).isPositive();
        assertThat(value(after, "millrace_elections_won_total")).isGreaterThanOrEqualTo(2);
        assertThat(value(after, "millrace_partition_queue_bytes")).isZero();
        assertThat(value(after, "millrace_pending_requests")).isZero();
        assertThat(value(after, "millrace_leaders")).isPositive();
        assertThat(value(after, "millrace_disk_space", "state", "NORMAL")).isEqualTo(1);
        assertThat(value(after, "millrace_disk_free_bytes")).isPositive();
        assertThat(value(after, "millrace_ready")).isEqualTo(1);

        admin.deleteTopic(DeleteTopicRequest.newBuilder().setName(topic).build());
        Await.untilAsserted(() -> assertThat(broker.http("/metrics").body()).doesNotContain("topic=\"" + topic + "\""));
    }

    @Test
    @Timeout(60)
    void everyMillraceMetricIsDocumentedOnce() throws Exception {
        triggerAllMetrics();
        List<String> rows = scrape().values().stream()
                .filter(family -> family.name.startsWith("millrace_"))
                .map(MetricsTest::row)
                .sorted()
                .toList();
        assertThat(rows).hasSizeGreaterThan(30);

        List<String> documented = Files.readAllLines(ROOT.resolve("docs/reference/metrics.md")).stream()
                .filter(line -> line.startsWith("| `millrace_"))
                .toList();

        assertThat(String.join("\n", documented)).isEqualTo(String.join("\n", rows));
    }

    private static String row(Family family) {
        Set<String> labels = family.samples.stream()
                .flatMap(sample -> sample.labels().keySet().stream())
                .filter(label -> !label.equals("le"))
                .map(label -> "`" + label + "`")
                .collect(Collectors.toCollection(TreeSet::new));
        return "| `" + family.name + "` | " + family.type + " | " + String.join(", ", labels) + " | " + family.help
                + " |";
    }

    @Test
    void dashboardAndAlertsUseOnlyExistingMetrics() throws Exception {
        triggerAllMetrics();
        System.gc(); // the GC pause metric appears after the first pause, and is recorded asynchronously
        Await.until("a GC pause is recorded", () -> scrape().containsKey("jvm_gc_pause_seconds"));
        Set<String> names = scrape().values().stream()
                .flatMap(family -> family.samples.stream())
                .map(PrometheusText.Sample::name)
                .collect(Collectors.toSet());
        JsonNode dashboard = new ObjectMapper()
                .readTree(ROOT.resolve("deploy/grafana/millrace.json").toFile());
        List<String> expressions = new ArrayList<>(dashboard.findValuesAsText("expr"));
        assertThat(expressions).hasSizeGreaterThan(15);
        expressions.add(Files.readString(ROOT.resolve("deploy/prometheus/alerts.yml")));

        for (String expression : expressions) {
            Matcher name = NAME_IN_EXPRESSION.matcher(expression);
            assertThat(name.find()).as(expression).isTrue();
            do {
                assertThat(names).as(expression).contains(name.group());
            } while (name.find());
        }
    }

    private static void triggerAllMetrics() throws Exception {
        String topic = newTopic(1);
        messages.produce(records(topic, 0, value("x")));
        failure(() -> messages.fetch(fetch("no-such-topic", 0, 0).build()));
        var _ = GroupServiceGrpc.newBlockingStub(broker.channel())
                .commitOffsets(CommitOffsetsRequest.newBuilder()
                        .setGroup("lagging")
                        .addOffsets(PartitionCommit.newBuilder().setTopic(topic).setPartition(0))
                        .build());
        String lag = "millrace_group_lag_records{group=\"lagging\",topic=\"" + topic + "\"} 1.0";
        Await.until("the lag is sampled", () -> broker.http("/metrics").body().contains(lag));

        var unusedSettings = QueueServiceGrpc.newBlockingStub(broker.channel())
                .alterShareGroup(AlterShareGroupRequest.newBuilder()
                        .setGroup("queue")
                        .putSettings("dead.letter.topic", "failed")
                        .build());
        String target = "millrace_queue_dead_letter_topic{group=\"queue\",topic=\"failed\"} 1.0";
        var unusedDefaults = QueueServiceGrpc.newBlockingStub(broker.channel())
                .alterShareGroup(
                        AlterShareGroupRequest.newBuilder().setGroup("plain").build());
        Await.untilAsserted(() -> assertThat(broker.http("/metrics").body())
                .contains(target, "millrace_queue_open_dead_letters{group=\"plain\"} 0.0")
                .doesNotContain("millrace_queue_open_dead_letters{group=\"queue\"}"));

        admin.alterTopic(AlterTopicRequest.newBuilder()
                .setName(topic)
                .setOwner("User:eve")
                .build());
        var unusedQuota = SecurityServiceGrpc.newBlockingStub(broker.channel())
                .alterQuota(AlterQuotaRequest.newBuilder()
                        .setPrincipal("User:eve")
                        .setStorageBytes(1_000_000)
                        .build());
        Await.untilAsserted(() -> assertThat(broker.http("/metrics").body())
                .contains(
                        "millrace_owner_storage_quota_bytes{principal=\"User:eve\"} 1000000",
                        "millrace_owner_capacity_used{capacity=\"partitions\",principal=\"User:eve\"}"));
    }
}
