package com.example.transfer;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.stream.Materializer;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.SinkQueueWithCancel;
import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.millrace.protocol.v1.MessageService;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.protocol.v1.SubscribeResponse;
import java.util.List;

/**
 * An actor that streams partition 0 of a topic to a receiver, one record at a time. If the stream breaks, it subscribes
 * again after the last record that it has received. It stops on an error that a retry cannot fix.
 */
public final class ConsumerActor {
    public sealed interface Command {}

    /** A record for the receiver, which asks for the following one by sending {@link Next} to {@code consumer}. */
    public record Delivery(long offset, ByteString value, ActorRef<Command> consumer) {}

    public enum Next implements Command {
        INSTANCE
    }

    private enum Subscribe implements Command {
        INSTANCE
    }

    private record Received(Record record) implements Command {}

    /** The end of a stream. The failure is null if the broker completed it. */
    private record Ended(Throwable failure) implements Command {}

    private final ActorContext<Command> context;
    private final MessageService messages;
    private final String topic;
    private final ActorRef<Delivery> receiver;

    /** Its streams end when this actor stops. */
    private final Materializer materializer;

    private SinkQueueWithCancel<Record> records;
    private long nextOffset;

    private ConsumerActor(
            ActorContext<Command> context, MessageService messages, String topic, ActorRef<Delivery> receiver) {
        this.context = context;
        this.messages = messages;
        this.topic = topic;
        this.receiver = receiver;
        this.materializer = Materializer.createMaterializer(context);
    }

    public static Behavior<Command> create(MessageService messages, String topic, ActorRef<Delivery> receiver) {
        return Behaviors.setup(context -> {
            var actor = new ConsumerActor(context, messages, topic, receiver);
            context.getSelf().tell(Subscribe.INSTANCE);
            return Behaviors.receive(Command.class)
                    .onMessageEquals(Subscribe.INSTANCE, actor::onSubscribe)
                    .onMessageEquals(Next.INSTANCE, actor::onNext)
                    .onMessage(Received.class, actor::onReceived)
                    .onMessage(Ended.class, actor::onEnded)
                    .build();
        });
    }

    private Behavior<Command> onSubscribe() {
        var request = SubscribeRequest.newBuilder();
        request.addPartitionsBuilder().setTopic(topic).setPartition(0).setOffset(nextOffset);
        records = messages.subscribe(request.build())
                .mapConcat(ConsumerActor::recordsOf)
                .runWith(Sink.queue(), materializer);
        return onNext();
    }

    private static List<Record> recordsOf(SubscribeResponse response) {
        if (response.getEnded()) {
            var error = response.getFetched().getError();
            throw Status.fromCodeValue(error.getStatusCode())
                    .withDescription(error.getMessage())
                    .asRuntimeException();
        }
        return response.getFetched().getRecordsList();
    }

    private Behavior<Command> onNext() {
        context.pipeToSelf(
                records.pull(),
                (record, failure) ->
                        failure == null && record.isPresent() ? new Received(record.get()) : new Ended(failure));
        return Behaviors.same();
    }

    private Behavior<Command> onReceived(Received received) {
        Record record = received.record();
        nextOffset = record.getOffset() + 1;
        receiver.tell(new Delivery(record.getOffset(), record.getValue(), context.getSelf()));
        return Behaviors.same();
    }

    private Behavior<Command> onEnded(Ended ended) {
        Throwable failure = ended.failure();
        if (failure != null && !Retries.isRetriable(failure)) {
            context.getLog().error("Cannot read {}: {}", topic, failure.getMessage());
            return Behaviors.stopped();
        }
        context.getLog().info("Subscribing to {} again at offset {}", topic, nextOffset);
        context.scheduleOnce(Retries.DELAY, context.getSelf(), Subscribe.INSTANCE);
        return Behaviors.same();
    }
}
