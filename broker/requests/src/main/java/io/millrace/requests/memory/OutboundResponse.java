package io.millrace.requests.memory;

import akka.Done;
import akka.NotUsed;
import akka.stream.Attributes;
import akka.stream.FlowShape;
import akka.stream.Inlet;
import akka.stream.Outlet;
import akka.stream.stage.AbstractInOutHandler;
import akka.stream.stage.GraphStage;
import akka.stream.stage.GraphStageLogic;
import io.millrace.raft.log.FileSlice;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * A response, or one element of a response stream, that is waiting to be sent.
 *
 * @param files the record batches, if they are sent directly from files; the message then does not contain them
 * @param onSent must be called when the response has been sent, to release its memory
 */
public record OutboundResponse<T>(T message, @Nullable FileSlice files, Runnable onSent) {
    public OutboundResponse(T message, Runnable onSent) {
        this(message, null, onSent);
    }

    /** Runs the action when a client's stream ends or the client disconnects. */
    public static NotUsed onStreamEnd(CompletionStage<Done> done, Runnable action) {
        CompletionStage<Done> _ = done.whenComplete((end, thrown) -> action.run());
        return NotUsed.getInstance();
    }

    /**
     * A stage that passes responses to a connection. Akka HTTP requests the next element only when the previous one is
     * almost completely written. That demand, or the end of the stream, is taken as the sign that a response was sent.
     */
    public static final class SendStage<T> extends GraphStage<FlowShape<OutboundResponse<T>, T>> {
        private final Inlet<OutboundResponse<T>> in = Inlet.create("responses");
        private final Outlet<T> out = Outlet.create("messages");
        private final FlowShape<OutboundResponse<T>, T> shape = FlowShape.of(in, out);

        @Override
        public FlowShape<OutboundResponse<T>, T> shape() {
            return shape;
        }

        @Override
        public GraphStageLogic createLogic(Attributes attributes) {
            return new GraphStageLogic(shape) {
                private @Nullable Runnable onSent;

                {
                    setHandlers(in, out, new AbstractInOutHandler() {
                        @Override
                        public void onPush() {
                            OutboundResponse<T> response = grab(in);
                            onSent = response.onSent();
                            push(out, response.message());
                        }

                        @Override
                        public void onPull() {
                            releasePrevious();
                            if (isClosed(in)) {
                                completeStage();
                            } else {
                                pull(in);
                            }
                        }

                        @Override
                        public void onUpstreamFinish() {
                            if (onSent == null) {
                                completeStage();
                            }
                        }
                    });
                }

                private void releasePrevious() {
                    if (onSent != null) {
                        onSent.run();
                        onSent = null;
                    }
                }

                @Override
                public void postStop() {
                    releasePrevious();
                }
            };
        }
    }
}
