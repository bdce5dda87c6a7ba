package com.example.transfer;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.SpawnProtocol;
import akka.actor.typed.javadsl.AskPattern;
import akka.actor.typed.javadsl.Behaviors;
import akka.grpc.GrpcClientSettings;
import akka.management.javadsl.AkkaManagement;
import akka.stream.javadsl.FileIO;
import akka.stream.javadsl.Source;
import com.google.protobuf.ByteString;
import io.millrace.client.common.Credentials;
import io.millrace.client.common.TlsSettings;
import io.millrace.grpc.MillraceGrpc;
import io.millrace.protocol.v1.AdminServiceClient;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.MessageService;
import io.millrace.protocol.v1.MessageServiceClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletionStage;

/**
 * Sends a file through a new topic, and writes what it reads back to another file.
 *
 * <p>Usage: {@code Main BOOTSTRAP INPUT OUTPUT [CA_FILE USER PASSWORD_FILE]}
 */
public final class Main {
    private static final int CHUNK_BYTES = 16 * 1024;
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private Main() {}

    public static void main(String[] args) throws IOException {
        if (args.length != 3 && args.length != 6) {
            System.err.println("Usage: Main BOOTSTRAP INPUT OUTPUT [CA_FILE USER PASSWORD_FILE]");
            System.exit(2);
        }
        ActorSystem<SpawnProtocol.Command> system = ActorSystem.create(SpawnProtocol.create(), "file-transfer");
        try {
            System.out.println(
                    "Akka Management is at " + await(AkkaManagement.get(system).start()));
            GrpcClientSettings settings = args.length == 3
                    ? MillraceGrpc.settings(args[0], system)
                    : MillraceGrpc.settings(
                            args[0],
                            TlsSettings.trusting(Path.of(args[3])),
                            Credentials.password(
                                    args[4], Files.readString(Path.of(args[5])).strip()),
                            system);
            String topic = "file-" + UUID.randomUUID();
            createTopic(AdminServiceClient.create(settings, system), topic);
            var messages = MessageServiceClient.create(settings, system);
            long chunks = upload(Path.of(args[1]), messages, topic, system);
            long bytes = download(Path.of(args[2]), chunks, messages, topic, system);
            System.out.println("Sent " + bytes + " bytes through the topic " + topic);
            if (chunks > 0) {
                System.out.println("The last chunk has "
                        + fetch(messages, topic, chunks - 1).size() + " bytes");
            }
        } finally {
            system.terminate();
        }
    }

    /** Creates a topic that drops a repeated record, so that the producer can retry safely. */
    static void createTopic(AdminServiceClient admin, String topic) {
        await(admin.createTopic(CreateTopicRequest.newBuilder()
                .setName(topic)
                .setPartitions(1)
                .putSettings("deduplication.window.ms", "600000")
                .build()));
    }

    /** Returns the number of chunks. Each has its number as the key, so that equal chunks are not duplicates. */
    private static long upload(
            Path file, MessageService messages, String topic, ActorSystem<SpawnProtocol.Command> system) {
        var producer = spawn(ProducerActor.create(messages, topic), "producer", system);
        return await(FileIO.fromPath(file, CHUNK_BYTES)
                .map(chunk -> ByteString.copyFrom(chunk.toArray()))
                .zipWithIndex()
                .mapAsync(
                        1,
                        chunk -> AskPattern.<ProducerActor.Command, Long>askWithStatus(
                                producer,
                                replyTo -> new ProducerActor.Send(chunk.second().toString(), chunk.first(), replyTo),
                                TIMEOUT,
                                system.scheduler()))
                .runFold(0L, (count, offset) -> count + 1, system));
    }

    /** Returns the number of bytes written. */
    private static long download(
            Path file, long chunks, MessageService messages, String topic, ActorSystem<SpawnProtocol.Command> system) {
        var deliveries = Source.<ConsumerActor.Delivery>queue(1).preMaterialize(system);
        Behavior<ConsumerActor.Delivery> receiver = Behaviors.receiveMessage(delivery -> {
            deliveries.first().offer(delivery); // never full, because only one delivery is outstanding
            return Behaviors.same();
        });
        spawn(ConsumerActor.create(messages, topic, spawn(receiver, "receiver", system)), "consumer", system);
        var written = deliveries
                .second()
                .take(chunks)
                .idleTimeout(TIMEOUT)
                .map(delivery -> {
                    delivery.consumer().tell(ConsumerActor.Next.INSTANCE);
                    return akka.util.ByteString.fromArray(delivery.value().toByteArray());
                })
                .runWith(FileIO.toPath(file), system);
        return await(written).getCount();
    }

    /** Reads the value of an acknowledged record with one unary call. {@link ConsumerActor} uses a stream instead. */
    static ByteString fetch(MessageService messages, String topic, long offset) {
        var request = FetchRequest.newBuilder()
                .setTopic(topic)
                .setPartition(0)
                .setOffset(offset)
                .setLinearizable(true); // sees the record even if the leader has just changed
        return await(messages.fetch(request.build())).getRecords(0).getValue();
    }

    private static <T> ActorRef<T> spawn(Behavior<T> behavior, String name, ActorSystem<SpawnProtocol.Command> system) {
        return await(AskPattern.<SpawnProtocol.Command, ActorRef<T>>ask(
                system,
                replyTo -> new SpawnProtocol.Spawn<>(behavior, name, Props.empty(), replyTo),
                TIMEOUT,
                system.scheduler()));
    }

    private static <T> T await(CompletionStage<T> stage) {
        return stage.toCompletableFuture().join();
    }
}
