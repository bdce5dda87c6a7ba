package io.millrace.samples.streams;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import akka.stream.javadsl.Source;
import com.typesafe.config.ConfigFactory;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.serialization.Serdes;
import io.millrace.connectors.Consumers;
import io.millrace.connectors.Control;
import io.millrace.connectors.SourceSettings;
import io.millrace.connectors.Subscription;
import io.millrace.protocol.TopicPartition;
import io.millrace.samples.Sample;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;

/** Helpers shared by the Akka Streams samples. */
final class StreamSupport {
    private StreamSupport() {}

    /** Runs a sample with a client and a local actor system. */
    static void run(String[] args, BiConsumer<MillraceClient, ActorSystem<Void>> sample) {
        run(args, "akka.actor.provider = local", sample);
    }

    static void run(String[] args, String config, BiConsumer<MillraceClient, ActorSystem<Void>> sample) {
        Sample.run(args, client -> {
            ActorSystem<Void> system = ActorSystem.create(
                    Behaviors.empty(), "sample", ConfigFactory.load(ConfigFactory.parseString(config)));
            try {
                sample.accept(client, system);
            } finally {
                system.terminate();
                join(system.getWhenTerminated());
            }
        });
    }

    /** Deletes the topics of an earlier run, and with them its state and offsets. */
    static void deleteTopics(MillraceClient client, String prefix) {
        client.admin().listTopics(false).stream()
                .map(TopicDescription::name)
                .filter(name -> name.startsWith(prefix))
                .forEach(client.admin()::deleteTopic);
    }

    /** Reads the committed values of partition 0. */
    static Source<String, Control> values(MillraceClient client, String topic) {
        return Consumers.plainSource(
                        SourceSettings.create(client, Serdes.string(), Serdes.string()),
                        Subscription.assignment(Map.of(new TopicPartition(topic, 0), 0L)))
                .map(record -> Objects.requireNonNull(record.value()));
    }

    static <T> T join(CompletionStage<T> stage) {
        return stage.toCompletableFuture().orTimeout(2, TimeUnit.MINUTES).join();
    }
}
