package com.example.transfer;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import com.google.protobuf.ByteString;
import io.millrace.protocol.v1.MessageService;
import io.millrace.protocol.v1.ProduceRequest;

/**
 * An actor that writes records with unary calls, and retries them until they are acknowledged.
 *
 * <p>A call whose response was lost may have been applied. Use a topic with deduplication, which drops the second copy.
 * To keep records in order, wait for each reply before you send the next record.
 */
public final class ProducerActor {
    public sealed interface Command {}

    /** Writes a record. The reply has its offset, or an error that a retry cannot fix. */
    public record Send(String key, ByteString value, ActorRef<StatusReply<Long>> replyTo) implements Command {}

    private record Written(Send send, long offset) implements Command {}

    private record Failed(Send send, Throwable failure) implements Command {}

    private final ActorContext<Command> context;
    private final MessageService messages;
    private final String topic;

    private ProducerActor(ActorContext<Command> context, MessageService messages, String topic) {
        this.context = context;
        this.messages = messages;
        this.topic = topic;
    }

    public static Behavior<Command> create(MessageService messages, String topic) {
        return Behaviors.setup(context -> {
            var actor = new ProducerActor(context, messages, topic);
            return Behaviors.receive(Command.class)
                    .onMessage(Send.class, actor::onSend)
                    .onMessage(Written.class, actor::onWritten)
                    .onMessage(Failed.class, actor::onFailed)
                    .build();
        });
    }

    private Behavior<Command> onSend(Send send) {
        var request = ProduceRequest.newBuilder().setTopic(topic);
        request.getRecordsBuilder()
                .addRecordsBuilder()
                .setKey(ByteString.copyFromUtf8(send.key()))
                .setValue(send.value());
        context.pipeToSelf(
                messages.produce(request.build()),
                (response, failure) -> failure == null
                        ? new Written(send, response.getResults(0).getWritten().getOffset())
                        : new Failed(send, failure));
        return Behaviors.same();
    }

    private Behavior<Command> onWritten(Written written) {
        written.send().replyTo().tell(StatusReply.success(written.offset()));
        return Behaviors.same();
    }

    private Behavior<Command> onFailed(Failed failed) {
        if (Retries.isRetriable(failed.failure())) {
            context.getLog()
                    .info(
                            "Retrying record {}: {}",
                            failed.send().key(),
                            failed.failure().getMessage());
            context.scheduleOnce(Retries.DELAY, context.getSelf(), failed.send());
        } else {
            failed.send().replyTo().tell(StatusReply.error(failed.failure()));
        }
        return Behaviors.same();
    }
}
