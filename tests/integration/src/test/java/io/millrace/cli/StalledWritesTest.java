package io.millrace.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.GetHealthRequest;
import io.millrace.protocol.v1.ListStalledWritesRequest;
import io.millrace.protocol.v1.SkipStalledWriteRequest;
import io.millrace.protocol.v1.StalledWrite;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests internal writes that keep failing through the Java client and the CLI, against three brokers. */
@Tag("slow")
@Timeout(300)
@Tag("full")
class StalledWritesTest {
    private final EmbeddedCluster cluster = EmbeddedCluster.start(3);
    private final MillraceClient client = cluster.client();
    private final Path configHome;

    StalledWritesTest(@TempDir Path configHome) {
        this.configHome = configHome;
    }

    @AfterEach
    void stop() {
        client.close();
        cluster.close();
    }

    @Test
    void failingWritesAreReportedAndOnlyTheNamedRecordsAreSkipped() {
        cli("topic create delayed --assign 0=3");
        cli("topic create routed --assign 0=3");
        for (String topic : List.of("jobs", "mails")) {
            client.admin().createTopic(topic, 1, 3);
            cli("topic create " + topic + ".dlq -p 1 -r 3 -s cleanup.policy=compact");
            cluster.awaitMetadata();
            try (var producer = client.newProducer()) {
                records(topic).forEach(producer::sendSync);
            }
        }
        cluster.stopBroker(3);
        cli("queue consume mails --group g -n 1 --reject no");
        cli("queue consume jobs --group g -n 3 --reject no");
        cli("route create r --from jobs --to routed --from-beginning");
        String second = client.scheduler()
                .schedule(records("delayed"), Duration.ZERO)
                .join()
                .get(1)
                .id();

        String letter = awaitStalled("dead-letter", "jobs-0@0");
        assertThat(cli("cluster stalled-writes --topic jobs"))
                .contains(letter, "cleanup.policy=delete")
                .doesNotContain("mails");
        assertThat(cli("cluster stalled-writes --json")).contains(letter);
        cli("cluster stalled-writes skip " + letter + " " + awaitStalled("route", "jobs-0@1") + " "
                + awaitStalled("scheduled-message", second));
        assertThatThrownBy(() -> skip(letter)).hasMessageContaining("no stalled write");

        String hopeless = awaitStalled("dead-letter", "mails-0@0");
        assertThat(awaitHealth(it -> it.contains("skip " + hopeless))).contains("WRITE_STALLED", "mails-0@0");
        skip(hopeless);

        cli("topic alter jobs.dlq -s cleanup.policy=delete");
        cluster.startBroker(3);
        assertThat(firstTwo("jobs.dlq")).containsExactly("b", "c");
        assertThat(firstTwo("routed")).containsExactly("a", "c");
        assertThat(firstTwo("delayed")).containsExactly("a", "c");
        awaitHealth(it -> !it.contains("WRITE_STALLED"));
    }

    private static List<ProducerRecord> records(String topic) {
        return Stream.of("a", "b", "c")
                .map(value -> ProducerRecord.of(topic, Bytes.utf8(value), Bytes.utf8(value)))
                .toList();
    }

    private void skip(String id) {
        client.call(
                AdminServiceGrpc.getSkipStalledWriteMethod(),
                SkipStalledWriteRequest.newBuilder().setId(id).build());
    }

    private String awaitStalled(String kind, String source) {
        Callable<Optional<StalledWrite>> found = () -> client
                .call(AdminServiceGrpc.getListStalledWritesMethod(), ListStalledWritesRequest.getDefaultInstance())
                .getWritesList()
                .stream()
                .filter(write ->
                        write.getKind().equals(kind) && write.getSource().equals(source))
                .findFirst();
        return Await.until("the " + kind + " of " + source + " is stalled", found, Optional::isPresent)
                .orElseThrow()
                .getId();
    }

    private String awaitHealth(Predicate<String> condition) {
        var brokers = client.admin().describeCluster().brokers();
        return Await.until(
                "the health is as expected",
                () -> brokers.stream()
                        .map(broker -> healthOf(broker.address()))
                        .toList()
                        .toString(),
                condition);
    }

    private String healthOf(HostPort broker) {
        try {
            return client.call(
                            broker,
                            ClusterServiceGrpc.getGetHealthMethod(),
                            GetHealthRequest.getDefaultInstance(),
                            Duration.ofSeconds(4))
                    .toString();
        } catch (MillraceException e) {
            return "no response";
        }
    }

    private List<String> firstTwo(String topic) {
        return cli("consume " + topic + " --from-beginning -n 2").lines().toList();
    }

    private String cli(String command) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(err, true, UTF_8),
                Map.of("MILLRACE_BOOTSTRAP", cluster.bootstrap(), "XDG_CONFIG_HOME", configHome.toString()),
                false);
        int status = MillraceCli.run(console, command.split(" "));
        assertThat(status).as("%s: %s", command, err.toString(UTF_8)).isZero();
        return out.toString(UTF_8);
    }
}
