package io.millrace.samples.streams;

import akka.actor.typed.ActorSystem;
import akka.stream.RestartSettings;
import akka.stream.javadsl.RestartSource;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.serialization.JsonSerde;
import io.millrace.client.serialization.Serdes;
import io.millrace.connectors.Control;
import io.millrace.connectors.DrainingControl;
import io.millrace.connectors.Transactional;
import io.millrace.connectors.processing.Aggregation;
import io.millrace.connectors.processing.Topology;
import io.millrace.connectors.processing.TumblingWindows;
import io.millrace.connectors.processing.Windowed;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A sample that counts each word per minute, exactly once. With an instance name as its second argument, it keeps
 * running and counts the lines that you write to {@code sample-words-lines}.
 */
public final class WordCountSample {
    private static final String APP = "sample-words";
    private static final String LINES = APP + "-lines";
    private static final String RUNNING_COUNTS = APP + "-running";
    private static final String FINAL_COUNTS = APP + "-final";
    private static final Pattern WORD = Pattern.compile("[a-z]+");

    private WordCountSample() {}

    public static void main(String[] args) {
        StreamSupport.run(
                args,
                args.length > 1 ? (client, system) -> serve(client, system, args[1]) : WordCountSample::demonstrate);
    }

    private static Topology topology() {
        Topology topology = new Topology(APP);
        Aggregation<String, Long> counts = topology.stream(LINES, Serdes.string(), Serdes.string())
                .flatMap((key, line) -> WORD.matcher(line.toLowerCase(Locale.ROOT))
                        .results()
                        .map(MatchResult::group)
                        .toList())
                .groupBy("word", (key, word) -> word, Serdes.string(), Serdes.string())
                .aggregate(
                        "count",
                        new TumblingWindows(Duration.ofMinutes(1), Duration.ofSeconds(10)),
                        JsonSerde.of(Long.class),
                        0L,
                        (count, word) -> count + 1);
        counts.updates().map(WordCountSample::format).to(RUNNING_COUNTS, Serdes.string());
        counts.results().map(WordCountSample::format).to(FINAL_COUNTS, Serdes.string());
        return topology;
    }

    private static String format(@Nullable String word, Windowed<Long> count) {
        return Instant.ofEpochMilli(count.startMillis()) + " " + word + "=" + count.value();
    }

    private static Source<Transactional.Commit, Control> prepare(
            MillraceClient client, ActorSystem<?> system, String instance) {
        Sample.createTopic(client, LINES, 3);
        Sample.createTopic(client, RUNNING_COUNTS, 1);
        Sample.createTopic(client, FINAL_COUNTS, 1);
        return topology().source(client, Transactional.create(system, APP + "-" + instance));
    }

    private static void serve(MillraceClient client, ActorSystem<?> system, String instance) {
        var source = prepare(client, system, instance);
        RestartSource.onFailuresWithBackoff(
                        RestartSettings.create(Duration.ofSeconds(1), Duration.ofSeconds(30), 0.2), () -> source)
                .runForeach(System.out::println, system)
                .toCompletableFuture()
                .join();
    }

    private static void demonstrate(MillraceClient client, ActorSystem<?> system) {
        StreamSupport.deleteTopics(client, APP + "-");
        var running = prepare(client, system, "demo")
                .toMat(Sink.ignore(), DrainingControl::new)
                .run(system);
        long now = System.currentTimeMillis();
        Sample.write(
                client,
                List.of(line("To be, or not to be", now - 120_000), line("Or not to be", now))); // closes the minute

        List<String> counts = StreamSupport.join(
                StreamSupport.values(client, FINAL_COUNTS).take(4).runWith(Sink.seq(), system));
        StreamSupport.join(running.drainAndShutdown());
        counts.forEach(System.out::println);
        Sample.require(
                counts.stream()
                        .map(count -> count.split(" ", 2)[1])
                        .sorted()
                        .toList()
                        .equals(List.of("be=2", "not=1", "or=1", "to=2")),
                "each word is counted once");
    }

    private static ProducerRecord line(String text, long timeMillis) {
        return ProducerRecord.of(LINES, Bytes.utf8("hamlet"), Bytes.utf8(text)).withTimestamp(timeMillis);
    }
}
