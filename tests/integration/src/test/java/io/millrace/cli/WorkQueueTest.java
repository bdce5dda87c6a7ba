package io.millrace.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.OffsetReset;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.RebalanceListener;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.DeadLetter;
import io.millrace.client.queue.MessageHandler;
import io.millrace.client.queue.QueueAdmin;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.client.queue.QueueSettings;
import io.millrace.client.queue.ShareGroupDescription;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import io.millrace.testing.CommandWords;
import io.millrace.testkit.EmbeddedCluster;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.AdminClient;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests work queues through the Java client and the CLI, against a real broker. */
@Tag("slow")
@Timeout(180)
class WorkQueueTest {
    private static final EmbeddedCluster CLUSTER = EmbeddedCluster.start(1, Map.of());
    private static final Duration WAIT = Duration.ofSeconds(45);

    private final MillraceClient client = CLUSTER.client();
    private final QueueAdmin admin = client.queueAdmin();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();

    @SuppressWarnings("NullAway.Init") // Set by JUnit.
    @TempDir
    private Path configHome;

    @AfterEach
    void closeClient() {
        client.close();
    }

    @AfterAll
    static void stopCluster() {
        CLUSTER.close();
    }

    @Test
    void consumersKeepKeyOrderAcrossRetries() throws Exception {
        create("ordered", Map.of("ordering", "key", "retry.backoff.ms", "1"));
        List<String> steps = List.of("a", "b", "flaky", "c", "d");
        for (int key = 0; key < 10; key++) {
            send("ordered", "key-" + key, steps.toArray(String[]::new));
        }
        Map<Bytes, List<String>> handled = new ConcurrentHashMap<>();
        CountDownLatch remaining = new CountDownLatch(50);
        MessageHandler handler = message -> {
            if (valueOf(message).equals("flaky") && message.deliveryCount() == 1) {
                throw new IOException("try again");
            }
            handled.computeIfAbsent(Objects.requireNonNull(message.record().key()), key -> new CopyOnWriteArrayList<>())
                    .add(valueOf(message));
            remaining.countDown();
        };
        QueueSettings settings = QueueSettings.DEFAULT.withWorkers(3).withPrefetch(2);
        try (QueueConsumer first = client.queue("ordered", List.of("ordered"), settings);
                QueueConsumer second = client.queue("ordered", List.of("ordered"), settings)) {
            CompletableFuture.allOf(first.ready(), second.ready()).get();
            var running = CompletableFuture.anyOf(first.processAsync(handler), second.processAsync(handler));
            remaining.await();
            assertThat(running).isNotDone();
        }

        assertThat(handled.values()).hasSize(10).allMatch(steps::equals);
        ShareGroupDescription group = admin.describeGroup("ordered");
        assertThat(group.members()).isEmpty();
        assertThat(group.partitions().get(0).startOffset()).isEqualTo(50);
    }

    @Test
    void failingHandlerDoesNotMakeOtherMessagesWaitForALongJob() throws Exception {
        create("long", Map.of("max.retries", "1", "retry.backoff.ms", "0", "lease.ms", "600000"));
        send("long", "key", "slow", "bad");
        CountDownLatch failures = new CountDownLatch(2);
        try (QueueConsumer consumer = client.queue("long", List.of("long"), QueueSettings.DEFAULT.withWorkers(2))) {
            var _ = consumer.processAsync(message -> {
                if (valueOf(message).equals("bad")) {
                    failures.countDown();
                    throw new IOException("always");
                }
                failures.await();
            });
            assertThat(failures.await(WAIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
        }
    }

    @Test
    void headerGivesThePriorityAndOnlyDeliveriesCountAsFetched() throws Exception {
        create("counted", Map.of("priority", "headers.priority"));
        try (Producer producer = client.newProducer()) {
            IntStream.range(0, 100)
                    .mapToObj(i -> producer.send(ProducerRecord.of("counted", Bytes.utf8("" + i))
                            .withHeader("priority", Bytes.utf8(i == 99 ? "9" : "0"))))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
        try (QueueConsumer consumer = client.queue("counted", "counted")) {
            consumer.ready().get();
            Await.until("all is scanned", () -> admin.describeGroup("counted").unscanned() == 0);
            assertThat(consumer.receive(1, WAIT)).map(WorkQueueTest::valueOf).containsExactly("99");
            Await.untilAsserted(() -> {
                try (InputStream in =
                        CLUSTER.http(1).resolve("/metrics").toURL().openStream()) {
                    assertThat(new String(in.readAllBytes(), StandardCharsets.UTF_8))
                            .contains("millrace_fetch_records_total{topic=\"counted\"} 1.0");
                }
            });
        }
    }

    @Test
    void blockedKeyWithABacklogLargerThanTheWindowStopsNoOtherKey() {
        create("blocked", Map.of("ordering", "key"));
        try (Producer producer = client.newProducer()) {
            IntStream.range(0, 160_000)
                    .mapToObj(i -> producer.send(ProducerRecord.of("blocked", Bytes.utf8("hot"), Bytes.utf8("" + i))))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
        send("blocked", "cold", "other");

        try (QueueConsumer queue = client.queue("blocked", "blocked")) {
            QueueMessage blocker = queue.receive(1, WAIT).get(0);
            assertThat(valueOf(blocker)).isEqualTo("0");
            assertThat(queue.receive(1, Await.TIMEOUT))
                    .map(WorkQueueTest::valueOf)
                    .containsExactly("other");
            blocker.ack().join();
            assertThat(queue.receive(1, WAIT)).map(WorkQueueTest::valueOf).containsExactly("1");
        }
    }

    @Test
    void hungHandlerEndsInADeadLetterAfterItsRetries() {
        create("hung", Map.of("max.retries", "1", "retry.backoff.ms", "1"));
        send("hung", "k", "job");
        QueueSettings settings = QueueSettings.DEFAULT.withProcessingTimeout(Duration.ofMillis(50));
        var running =
                client.queue("hung", List.of("hung"), settings).processAsync(message -> new CountDownLatch(1).await());

        DeadLetter letter = awaitDeadLetter("hung", "hung");
        assertThat(letter.reason()).contains("processingTimeout");
        assertThat(letter.retries()).isEqualTo(1);
        assertThat(letter.deliveryCount()).isEqualTo(2);
        assertThat(letter.lastConsumer()).contains("127.0.0.1");
        assertThat(running).isNotDone();
    }

    @Test
    void readySubscriptionGetsTheLaterMessagesThatMatchItsFilter() throws Exception {
        create("live", Map.of("auto.offset.reset", "latest", "filter", "json.amount > 100"));
        send("live", "k", "{\"amount\":200}");
        QueueConsumer queue = client.queue("live", "live");
        queue.ready().get();
        send("live", "k", "{\"amount\":1}", "not JSON", "{\"amount\":300}");

        assertThat(valueOf(next(queue))).isEqualTo("{\"amount\":300}");
    }

    @Test
    void closeReturnsMessagesWithoutUsingARetry() {
        create("returned", Map.of("lease.ms", "3600000"));
        send("returned", "k", "job");
        try (QueueConsumer queue = client.queue("returned", "returned")) {
            next(queue);
        }

        assertThat(next(client.queue("returned", "returned")).deliveryCount()).isEqualTo(1);
    }

    @Test
    void closingTheClientLeavesConsumerGroupsWhileAQueueHandlerStillRuns() throws Exception {
        create("closing", Map.of());
        send("closing", "k", "job");
        CompletableFuture<Void> started = new CompletableFuture<>();
        CompletableFuture<Void> left = new CompletableFuture<>();
        Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup("beside-closing"));
        consumer.subscribe("closing", new RebalanceListener() {
            @Override
            public void onPartitionsRevoked(Set<TopicPartition> partitions) {
                left.complete(null);
            }
        });
        assertThat(consumer.poll(WAIT)).hasSize(1);
        CompletableFuture<Void> finished = new CompletableFuture<>();
        var _ = client.queue("closing", "closing").processAsync(message -> {
            started.complete(null);
            finished.complete(left.get());
        });
        started.get();

        client.close();

        assertThat(finished).as("the handler was not interrupted").isDone();
    }

    @Test
    void leasesDelaysAndAcknowledgementsSurviveARestart() throws Exception {
        create("durable", Map.of("ordering", "key", "lease.ms", "3600000", "retry.backoff.ms", "0"));
        send("durable", "slow", "delayed", "blocked");
        send("durable", "k", "done", "held", "last");
        QueueConsumer queue = client.queue("durable", "durable");
        next(queue).release(Duration.ofHours(1)).get();
        next(queue).ack().get();
        QueueMessage held = next(queue);

        CLUSTER.stopBroker(1);
        CLUSTER.startBroker(1);

        held.renew().get();
        held.ack().get();
        assertThat(queue.receive(10, WAIT)).map(WorkQueueTest::valueOf).containsExactly("last");
    }

    @Test
    void postponedJobUsesNoRetryAndIsTraced() throws Exception {
        create("later", Map.of("max.retries", "0"));
        send("later", "k", "job");
        try (QueueConsumer queue = client.queue("later", "later")) {
            next(queue).postpone(Duration.ZERO).get();
            QueueMessage again = next(queue);
            assertThat(again.deliveryCount()).isEqualTo(2);
            again.postpone(Duration.ZERO).get();
            assertThat(queue.stats().postponed()).isEqualTo(2);
        }

        assertThat(cli("queue consume later -n 1 --postpone 1000h -g later")).isEqualTo("job\n");

        assertThat(cli("message trace later --key k")).contains("Postponed. Delivery 4 is due at");
    }

    @Test
    void unknownTopicAndInvalidSettingAreReported() {
        try (MillraceClient tool =
                CLUSTER.clientBuilder().firstContactTimeout(WAIT).build()) {
            assertThatThrownBy(() -> tool.queue("invalid", "missing").process(message -> {}))
                    .isInstanceOfSatisfying(
                            MillraceException.class,
                            e -> assertThat(e.errorCode()).isEqualTo(ErrorCode.UNKNOWN_TOPIC));
        }
        assertThatThrownBy(() -> admin.alterGroup("invalid", Map.of("ordering", "random")))
                .hasMessageContaining("none or key");
    }

    @Test
    void redriveAndPurgeAffectOnlyTheirGroup() throws Exception {
        client.admin().createTopic("mail", 1, 1);
        send("mail", "k", "ann", "bob");
        assertThat(cli("queue configure a --create -s max.retries=7")).containsPattern("max.retries +7");
        for (String group : List.of("a", "b")) {
            assertThat(cli("queue consume mail -n 1 -g " + group)).isEqualTo("ann\n");
            assertThat(cli("queue consume mail -n 1 --reject bounced -g " + group))
                    .isEqualTo("bob\n");
            awaitDeadLetter(group, "mail");
        }
        assertThat(cli("dlq show mail 0:0")).contains("\"bob\"", "dlq.failure.reason", "bounced");
        assertThat(cli("queue describe a")).containsPattern("mail-0 +2 +0 +0 +0 +1 +0");
        assertThat(cli("message trace mail --key k"))
                .contains("partition 0, offset 1", "bob (3 bytes)", "broker 1 (leader) stored")
                .containsPattern("a +share +Dead-lettered to mail.dlq at offset 0")
                .containsPattern("b +share +Dead-lettered to mail.dlq at offset 1");
        JsonConvention convention = new JsonConvention();
        for (String command :
                List.of("queue list", "queue describe a", "dlq list mail -g a", "message trace mail -p 0 --offset 1")) {
            convention.check(command, new ObjectMapper().readTree(cli(command + " --json")));
        }
        assertThat(convention.violations()).isEmpty();

        assertThat(cli("dlq list mail")).containsPattern("0:0 +a +0:1 .*\n0:1 +b +0:1 ");
        cli("dlq purge mail -g b");
        assertThat(cli("dlq list mail")).containsPattern("0:0 +a ").hasLineCount(2);
        assertThat(cli("dlq redrive mail -g b")).isEqualTo("b has no open dead letters of mail\n");
        assertThat(cli("dlq list mail -g b")).hasLineCount(1);
        assertThat(cli("dlq list mail -g a"))
                .containsPattern("0:0 +a +0:1 +k +1 +.*127.0.0.1 +bounced")
                .hasLineCount(2);
        cli("dlq redrive mail -g a");
        assertThat(cli("queue consume mail -n 1 -g a --format %t/%o/%v/%h")).isEqualTo("mail/1/bob/");
        send("mail", "k", "cy");
        assertThat(cli("queue consume mail -n 1 -g b")).isEqualTo("cy\n");

        cli("queue delete b");
        assertThat(cli("queue list"))
                .containsPattern("\na +0 +false +1 +\\d+ ?s +1 +1 +0 +0\n")
                .doesNotContain("\nb ");
    }

    @Test
    void operatorPausesPurgesAndResumesAQueueThatHasAConsumer() {
        create("incident", Map.of());
        send("incident", "k", "leased");
        try (QueueConsumer queue = client.queue("incident", "incident")) {
            next(queue);
            cli("queue pause incident");
            send("incident", "k", "waiting");
            client.scheduler()
                    .schedule(ProducerRecord.of("incident", Bytes.utf8("later")), Duration.ofHours(1))
                    .join();
            assertThat(cli("queue describe incident"))
                    .contains("paused by an operator", "in the scheduler and in no partition: 1")
                    .containsPattern("VISIBLE +IN-FLIGHT +DELAYED\nincident +\\d +\\d +1\n");
            assertThat(cli("queue list")).containsPattern("incident +1 +operator +2 ");
            assertThat(cli("message trace incident -p 0 --offset 1")).contains("An operator has paused");

            assertThat(cli("queue purge incident --topic incident --cancel-delayed"))
                    .contains("stay in the topic");
            cli("queue resume incident");

            assertThat(cli("scheduled list incident")).doesNotContain("incident:");
            send("incident", "k", "new");
            assertThat(valueOf(next(queue))).isEqualTo("new");
        }
    }

    @Test
    void purgeAppliesToATopicThatTheGroupHasNotReadYet() {
        create("stale", Map.of());
        send("stale", "k", "old");
        admin.purgeGroup("stale", "stale", false);
        send("stale", "k", "new");
        assertThat(cli("queue consume stale -n 1 -g stale")).isEqualTo("new\n");
    }

    @Test
    void queueThatNoWorkerHasReadShowsItsBacklog() {
        cli("topic create untouched --partitions 1 --config retention.share.groups=idle");
        cli("topic create added");
        send("untouched", "k", "a");
        send("added", "k", "b");
        cli("queue configure idle --create --topic added");

        assertThat(cli("queue list")).containsPattern("\nidle +0 +false +2 +\\d+ ?s +0 +2 +0 +0\n");
        assertThat(cli("queue describe idle")).contains("Oldest message: ").containsPattern("\nuntouched-0 +0 +1 ");
        assertThat(cli("queue purge idle --topic untouched")).contains("deletes their records");
        admin.addTopics("second", List.of("added"));
        assertThat(admin.groupTotals("second").visible()).isOne();
    }

    @Test
    void misspeltNameCreatesNoGroup() {
        create("spelling", Map.of());
        for (String command : List.of("configure speling -s ordering=key", "pause speling", "resume speling")) {
            err.reset();
            assertThatThrownBy(() -> cli("queue " + command)).hasMessageContaining("configure GROUP --create");
        }
        assertThatThrownBy(() -> admin.purgeGroup("speling", "spelling", true)).hasMessageContaining("no group");
        assertThat(cli("queue list")).doesNotContain("speling");
    }

    @Test
    void namedDeadLetterTopicKeepsHeadersAndSkipsNoDeadLetter() {
        cli("topic create failed.fifo --config errors.deadletterqueue.group.enable=true"
                + " --config deduplication.window.ms=300000 --config deduplication.header=id --partitions 1");
        create("jobs.fifo", Map.of("dead.letter.topic", "failed.fifo", "dead.letter.headers", "true"));
        try (Producer producer = client.newProducer()) {
            // These are the headers of a dead letter that was moved back.
            var record = ProducerRecord.of("jobs.fifo", Bytes.utf8("k"), Bytes.utf8("v"))
                    .withHeader("id", Bytes.utf8("7"))
                    .withHeader("colour", Bytes.utf8("red"))
                    .withHeader("__dlq.original.id", Bytes.utf8("6"))
                    .withHeader("__dlq.errors.group", Bytes.utf8("earlier"));
            producer.sendSync(record);
            producer.sendSync(record);
        }

        cli("queue consume jobs.fifo -n 2 --reject failed -g jobs.fifo");

        try (QueueConsumer letters = client.queue("failed.fifo", "failed.fifo")) {
            for (int i = 0; i < 2; i++) {
                QueueMessage message = next(letters);
                message.ack().join();
                var letter = message.record();
                assertThat(letter.key()).isEqualTo(Bytes.utf8("k"));
                assertThat(letter.headers())
                        .extracting(it -> it.key() + "="
                                + Objects.requireNonNull(it.value()).toUtf8())
                        .startsWith("__dlq.original.id=7", "colour=red")
                        .contains("__dlq.errors.group=jobs.fifo", "__dlq.delivery.count=1")
                        .anyMatch(header -> header.startsWith("__dlq.topic.uuid="))
                        .hasSize(11);
            }
        }
    }

    @Test
    void deadLetterCommandsReportAWrongTopic() {
        create("unread", Map.of("dead.letter.topic", "dlq.unread"));
        client.admin().createTopic("unread.dlq", 1, 1);

        assertThatThrownBy(() -> admin.listDeadLetters("", "misspelled", 1)).hasMessageContaining("misspelled");
        assertThatThrownBy(() -> admin.redriveDeadLetters("unread", "unread.dlq"))
                .hasMessageContaining("never been consumed");
        assertThatThrownBy(() -> admin.purgeDeadLetters("unread", "unread.dlq"))
                .hasMessageContaining("never been consumed");
        cli("dlq list unread.dlq");
        assertThat(err.toString(UTF_8)).contains("without .dlq");
        assertThat(cli("dlq list unread -g unread")).hasLineCount(1);
    }

    @Test
    void deadLetterCommandsCoverADeadLetterQueue() throws Exception {
        cli("topic create returns --config errors.deadletterqueue.group.enable=true --partitions 1");
        Map<String, String> settings = Map.of("dead.letter.topic", "returns", "dead.letter.headers", "true");
        create("parcels", settings);
        admin.alterGroup("customs", settings);
        send("parcels", "k", "a", "b");
        for (String group : List.of("parcels", "customs")) {
            cli("queue consume parcels -n 2 --reject torn -g " + group);
            Await.until(
                    "there are dead letters",
                    () -> admin.listDeadLetters(group, "parcels", 10).size() == 2);
        }

        assertThat(cli("dlq list parcels")).containsPattern("returns:0:1 +parcels +0:1 +k +1 +.*127.0.0.1 +torn");
        assertThat(cli("dlq show parcels returns:0:1 --format %v")).isEqualTo("b");
        admin.addTopics("returns", List.of("returns"));
        for (String command : List.of("list", "redrive", "purge")) {
            err.reset();
            assertThat(cli("dlq " + command + " returns")).doesNotContain("purged", "redriving");
            assertThat(err.toString(UTF_8)).contains("returns is the dead-letter queue of customs, parcels");
        }
        cli("dlq redrive parcels --id returns:0:1");
        assertThat(cli("dlq redrive parcels")).isEqualTo("moved 1 dead letter from returns to parcels\n");
        assertThat(cli("queue consume parcels -n 2 -g parcels --format %o%v%h")).isEqualTo("2b3a");

        assertThatThrownBy(() -> admin.redriveDeadLetters("customs", "parcels"))
                .hasMessageContaining("every group of the destination");
        assertThat(cli("dlq purge parcels -g customs")).isEqualTo("purged 2 dead letters from returns\n");
        assertThat(cli("dlq list parcels")).hasLineCount(1);
        assertThat(cli("dlq tasks returns")).containsPattern("parcels +\\(purge\\) +COMPLETED +2");
        JsonConvention convention = new JsonConvention();
        convention.check("dlq tasks", new ObjectMapper().readTree(cli("dlq tasks returns --json")));
        assertThat(convention.violations()).isEmpty();
    }

    @Test
    void describeShowsTheBacklogByLevelAndKey() throws Exception {
        client.admin().createTopic("fair", 1, 1);
        String priority = "key == \"urgent\" || key in ['a=b,c', '${user.name}'] ? 9 : 0";
        assertThat(cli(List.of(
                        "queue",
                        "configure",
                        "fair",
                        "--create",
                        "-s",
                        "priority=" + priority,
                        "--config=fairness.key=json.t")))
                .contains(priority);
        send("fair", "k", "{\"t\":\"big\"}", "{\"t\":\"big\"}", "not JSON");
        send("fair", "urgent", "{\"t\":\"\\u001b[2J\\n\\u202e\"}");
        cli("queue reset-offsets fair --to earliest -t fair:0");
        assertThat(cli("queue describe fair")).contains("in no level or key: 4 offsets");

        QueueConsumer queue = client.queue("fair", "fair");
        Await.until("the backlog is scanned", () -> admin.describeGroup("fair").unscanned() == 0);
        next(queue);

        assertThat(cli("queue describe fair"))
                .containsPattern("OLDEST\n9 +1 +\\d+ \\w+\n0 +3 ")
                .containsPattern("OLDEST\n'big' +2 +0 .*\n\\(default\\) +1 +0 .*\n'.u001B\\[2J.u000A.u202E' +1 +1 ")
                .doesNotContain("Not scanned");
        JsonNode json = new ObjectMapper().readTree(cli("queue describe fair --json"));
        assertThat(json.path("oldestAgeMillis").isNumber()).isTrue();
        assertThat(json.at("/levels/0").toString()).startsWith("{\"level\":9,\"backlog\":1,\"oldestAgeMillis\":");
        assertThat(json.at("/largestKeys/0").toString())
                .startsWith("{\"key\":\"big\",\"backlog\":2,\"leased\":0,\"oldestAgeMillis\":");
    }

    @Test
    void impossibleExpressionIsRefusedAndAFailingOneIsReported() throws Exception {
        create("levels", Map.of("filter", "int(key) > 5"));
        assertThatThrownBy(() -> admin.alterGroup("levels", Map.of("filter", "headers.level > 5")))
                .hasMessageContaining("int(headers.level) > 5");
        assertThatThrownBy(() -> client.routes().create("levels", "levels", "levels", "headers.level > 5"))
                .hasMessageContaining("int(headers.level) > 5");
        send("levels", "high", "a", "b");
        send("levels", "7", "c");

        assertThat(cli("queue consume levels -n 1 -g levels")).isEqualTo("c\n");

        admin.alterGroup("levels", Map.of("max.retries", "1"));
        assertThat(cli("queue describe levels"))
                .containsPattern("filter +2 +dead letter +levels-0@1 +line 1, column 4: a conversion");
        JsonConvention convention = new JsonConvention();
        convention.check("queue describe", new ObjectMapper().readTree(cli("queue describe levels --json")));
        assertThat(convention.violations()).isEmpty();
        admin.alterGroup("levels", Map.of("filter", "key != ''"));
        assertThat(admin.describeGroup("levels").expressionFailures()).isEmpty();
    }

    @Test
    void workerWithoutAPrefetchHoldsNoMessageThatAnUrgentOneWouldWaitFor() {
        create("busy", Map.of("priority", "key == 'urgent' ? 9 : 0"));
        send("busy", "k", "first", "second", "third");
        List<String> handled = new CopyOnWriteArrayList<>();
        QueueConsumer queue = client.queue("busy", List.of("busy"), QueueSettings.DEFAULT.withPrefetch(0));

        queue.process(message -> {
            handled.add(valueOf(message));
            if (handled.size() == 1) {
                send("busy", "urgent", "urgent");
                Await.until("it is scanned", () -> admin.describeGroup("busy").unscanned() == 0);
            } else {
                queue.close();
            }
        });

        assertThat(handled).containsExactly("first", "urgent");
    }

    @Test
    void demoRunsEveryServiceAndCanRunAgain() throws Exception {
        cli("demo --duration 1ms");
        FutureTask<String> demo = new FutureTask<>(() -> cli("demo"));
        Thread thread = new Thread(demo);
        thread.start();
        try {
            assertThat(cli("consume demo-orders-eu --from-beginning -n 1")).contains("\"totalCents\":");
            assertThat(cli("consume demo-payments --from-beginning -n 1")).contains("\"currency\":\"EUR\"");
            // A reminder needs a committed invoice, the consumer group and the scheduler.
            assertThat(cli("consume demo-reminders --from-beginning -n 1")).contains("payment-due", "order-");
            assertThat(cli("consume demo-orders.dlq --from-beginning -n 1")).contains("\"shipTo\":null");
            Await.until("the demo delays a retry", () -> {
                assertThat(demo).as("the demo, before its first retry").isNotDone();
                return admin.describeGroup("demo-shipping").partitions().stream()
                        .anyMatch(progress -> progress.delayed() != 0);
            });
            Await.until(
                    "the demo has a noisy tenant",
                    () -> admin.listGroups().stream()
                            .flatMap(group -> admin.describeGroup(group.name()).largestKeys().stream())
                            .anyMatch(key -> key.key().equals("megastore") && key.backlog() > 100));
        } finally {
            thread.interrupt();
        }
        assertThat(demo.get()).isEmpty();
    }

    @Test
    void resetRepeatsAndSkipsMessagesOfAGroupWithoutMembers() {
        client.admin().createTopic("again", 1, 1);
        send("again", "k", "ann", "bob", "cy");
        assertThat(cli("queue reset-offsets again --to 2 -t again:0")).containsPattern("again +0 +- +2");
        assertThat(cli("queue reset-offsets again --to earliest --dry-run")).containsPattern("again +0 +2 +0");
        assertThat(cli("queue consume again -n 1 -g again")).isEqualTo("cy\n");

        cli("queue reset-offsets again --to earliest");

        assertThat(valueOf(next(client.queue("again", "again")))).isEqualTo("ann");
        assertThatThrownBy(() -> admin.resetOffsets("again", List.of(), OffsetReset.Target.End.LATEST, true))
                .isInstanceOfSatisfying(
                        MillraceException.class, e -> assertThat(e.errorCode()).isEqualTo(ErrorCode.GROUP_NOT_EMPTY));
    }

    @Test
    void singleDeadLetterIsRedrivenOnceAndOnlyToItsGroup() {
        create("one", Map.of("fairness.key", "key"));
        send("one", "k", "ann");
        cli("queue consume one -n 1 --reject bounced -g one");
        awaitDeadLetter("one", "one");
        assertThatThrownBy(() -> admin.redriveDeadLetter("other", "one", 0, 0)).hasMessageContaining("of this group");

        cli("dlq redrive one -g one --id 0:0");

        assertThat(admin.listDeadLetters("one", "one", 10)).isEmpty();
        assertThat(admin.listDeadLetters("", "one", 10)).isEmpty();
        assertThat(cli("queue consume one -n 1 -g one")).isEqualTo("ann\n");
        assertThat(cli("message trace one --key k")).contains("then redriven");
        assertThatThrownBy(() -> admin.redriveDeadLetter("one", "one", 0, 0)).hasMessageContaining("already redriven");
    }

    @Test
    void membersOfBothKindsOfGroupShowTheirClientAndHost() throws Exception {
        create("named", Map.of());
        send("named", "k", "a");
        try (MillraceClient named = MillraceClient.builder()
                        .bootstrap(CLUSTER.bootstrap())
                        .clientId("billing-7")
                        .build();
                var kafka = AdminClient.create(Map.<String, Object>of("bootstrap.servers", CLUSTER.bootstrap()))) {
            named.queue("named", "named").ready().join();
            var consumer = named.newConsumer(ConsumerSettings.DEFAULT.withGroup("readers"));
            consumer.subscribe(List.of("named"));
            Await.until(
                    "the consumer has joined",
                    () -> !consumer.poll(Duration.ofMillis(100)).isEmpty());

            for (String command :
                    List.of("queue describe named", "group describe readers", "group describe readers --members")) {
                assertThat(cli(command)).containsPattern("billing-7 +127.0.0.1");
            }
            assertThat(kafka.describeConsumerGroups(List.of("readers"))
                            .all()
                            .get()
                            .toString())
                    .contains("clientId=billing-7", "host=/127.0.0.1");
            assertThat(kafka.describeShareGroups(List.of("named")).all().get().toString())
                    .contains("clientId=billing-7", "host=/127.0.0.1");
        }
    }

    /** Creates a topic and a group with the same name. */
    private void create(String name, Map<String, String> settings) {
        client.admin().createTopic(name, 1, 1);
        admin.alterGroup(name, settings);
    }

    private void send(String topic, String key, String... values) {
        try (Producer producer = client.newProducer()) {
            for (String value : values) {
                producer.sendSync(ProducerRecord.of(topic, Bytes.utf8(key), Bytes.utf8(value)));
            }
        }
    }

    private static QueueMessage next(QueueConsumer queue) {
        return queue.receive(1, WAIT).get(0);
    }

    private static String valueOf(QueueMessage message) {
        return Objects.requireNonNull(message.record().value()).toUtf8();
    }

    private DeadLetter awaitDeadLetter(String group, String topic) {
        Await.until(
                "there is a dead letter",
                () -> admin.describeGroup(group).partitions().stream()
                        .anyMatch(progress -> progress.deadLettered() != 0));
        List<DeadLetter> letters = admin.listDeadLetters(group, topic, 10);
        assertThat(letters).hasSize(1);
        return letters.get(0);
    }

    private String cli(String command) {
        return cli(List.of(CommandWords.split(command)));
    }

    private String cli(List<String> command) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(err, true, UTF_8),
                Map.of("MILLRACE_BOOTSTRAP", CLUSTER.bootstrap(), "XDG_CONFIG_HOME", configHome.toString()),
                false);
        int status = MillraceCli.run(console, command.toArray(String[]::new));
        assertThat(status).as("%s: %s", command, err.toString(UTF_8)).isZero();
        return out.toString(UTF_8);
    }
}
