package io.millrace.samples.streams;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/**
 * A check that {@link WordCountSample} equals a batch computation while its process and a broker are killed.
 * {@code .ci/run} runs it against the quickstart. The arguments are the bootstrap addresses, a text file, and a shell
 * command that kills one of three brokers.
 */
public final class WordCountCrashCheck {
    private static final String LINES = "sample-words-lines";
    private static final String FINAL = "sample-words-final";
    private static final String CHANGELOG = "sample-words-count-changelog";

    @SuppressWarnings("TimeInStaticInitializer") // The process runs one check, whose records must not have expired.
    private static final Instant START =
            Instant.now().truncatedTo(ChronoUnit.HOURS).minus(Duration.ofHours(3));

    private WordCountCrashCheck() {}

    public static void main(String[] args) throws Exception {
        List<String> text = Files.readAllLines(Path.of(args[1]));
        try (MillraceClient client = MillraceClient.builder().bootstrap(args[0]).build();
                Producer producer = client.newProducer()) {
            StreamSupport.deleteTopics(client, "sample-words-");
            Process sample = startSample(args[0]);
            await(
                    "the sample has created its topics",
                    () -> client.admin().listTopics(false).stream()
                            .anyMatch(topic -> topic.name().equals(CHANGELOG)));
            // The text repeats, one line for each second of event time, until all faults have happened.
            List<String> sent = new ArrayList<>();
            Runnable feed = () -> {
                sent.add(text.get(sent.size() % text.size()));
                producer.sendSync(line(sent.get(sent.size() - 1), sent.size() - 1));
            };

            feedUntilProgress(client, feed);
            await("a transaction has written state", () -> {
                feed.run();
                return hasUncommittedState(client);
            });
            sample.destroyForcibly().waitFor();
            startSample(args[0]);
            feedUntilProgress(client, feed);
            Process kill =
                    new ProcessBuilder("bash", "-ec", args[2]).inheritIO().start();
            while (!kill.waitFor(20, TimeUnit.MILLISECONDS)) {
                feed.run();
            }
            Sample.require(kill.exitValue() == 0, "the command that kills a broker succeeds");
            feedUntilProgress(client, feed);
            while (sent.size() < text.size()) {
                feed.run();
            }
            producer.sendSync(line(String.join(" ", text.subList(0, 20)), sent.size() + 200)); // closes all windows

            List<String> expected = countInBatch(sent);
            List<String> actual = read(client, expected.size());
            Sample.require(actual.size() == expected.size(), actual.size() + " results are " + expected.size());
            for (int i = 0; i < expected.size(); i++) {
                Sample.require(actual.get(i).equals(expected.get(i)), actual.get(i) + " is " + expected.get(i));
            }
            System.out.println("All " + expected.size() + " counts of " + sent.size() + " lines are exact");
        } finally {
            ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly);
        }
    }

    private static Process startSample(String bootstrap) throws IOException {
        return new ProcessBuilder(
                        System.getProperty("java.home") + "/bin/java",
                        "-XX:TieredStopAtLevel=1",
                        "-Xmx256m",
                        "-cp",
                        System.getProperty("java.class.path"),
                        WordCountSample.class.getName(),
                        bootstrap,
                        "1")
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
    }

    private static void await(String what, BooleanSupplier condition) {
        long deadlineNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(3);
        while (!condition.getAsBoolean()) {
            Sample.require(System.nanoTime() - deadlineNanos < 0, what + " within 3 minutes");
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
        }
    }

    /** Writes enough lines to close a window, and waits for committed results. */
    private static void feedUntilProgress(MillraceClient client, Runnable feed) {
        var results = client.reader(FINAL, 0);
        long before = results.offsets(IsolationLevel.READ_UNCOMMITTED).join().latest();
        IntStream.range(0, 95).forEach(line -> feed.run());
        await("more results are committed", () -> results.offsets().join().latest() > before + 1);
    }

    private static boolean hasUncommittedState(MillraceClient client) {
        var changelog = client.reader(CHANGELOG, 0);
        return changelog.offsets(IsolationLevel.READ_UNCOMMITTED).join().latest()
                > changelog.offsets().join().latest();
    }

    private static ProducerRecord line(String text, int second) {
        return ProducerRecord.of(LINES, Bytes.utf8("file"), Bytes.utf8(text))
                .withTimestamp(START.plusSeconds(second).toEpochMilli());
    }

    private static List<String> countInBatch(List<String> lines) {
        Map<String, Integer> counts = new HashMap<>();
        for (int second = 0; second < lines.size(); second++) {
            for (String word : lines.get(second).toLowerCase(Locale.ROOT).split("[^a-z]", -1)) {
                if (!word.isEmpty()) {
                    counts.merge(START.plusSeconds(second / 60 * 60L) + " " + word, 1, Integer::sum);
                }
            }
        }
        return counts.entrySet().stream().map(Object::toString).sorted().toList();
    }

    private static List<String> read(MillraceClient client, int count) {
        List<String> values = new ArrayList<>();
        try (Consumer consumer = client.newConsumer()) {
            consumer.assign(consumer.partitionsOf(FINAL));
            await("there are " + count + " results", () -> {
                consumer.poll(Duration.ofSeconds(1))
                        .forEach(record -> values.add(
                                Objects.requireNonNull(record.value()).toUtf8()));
                return values.size() >= count;
            });
        }
        return values.stream().sorted().toList();
    }
}
