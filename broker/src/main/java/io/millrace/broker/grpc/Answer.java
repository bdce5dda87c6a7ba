package io.millrace.broker.grpc;

import akka.stream.Attributes;
import akka.stream.FlowShape;
import akka.stream.Inlet;
import akka.stream.Outlet;
import akka.stream.stage.AbstractInOutHandler;
import akka.stream.stage.GraphStage;
import akka.stream.stage.GraphStageLogic;
import io.millrace.partition.log.FileSlice;
import org.jspecify.annotations.Nullable;

/**
 * A response, or one element of a response stream, that is waiting to be sent.
 *
 * @param files the record batches, if they are sent directly from files; the message then does not contain them
 * @param onSent must be called when the response has been sent, to release its memory
 */
record Answer<T>(T message, @Nullable FileSlice files, Runnable taken) {
    Answer(T message, Runnable taken) {
        this(message, null, taken);
    }

    /**
     * A stage that passes responses to a connection. Akka HTTP requests the next element only when the previous one is
     * almost completely written. That demand, or the end of the stream, is taken as the sign that a response was sent.
     */
    static final class Sending<T> extends GraphStage<FlowShape<Answer<T>, T>> {
        private final Inlet<Answer<T>> in = Inlet.create("answers");
        private final Outlet<T> out = Outlet.create("messages");
        private final FlowShape<Answer<T>, T> shape = FlowShape.of(in, out);

        @Override
        public FlowShape<Answer<T>, T> shape() {
            return shape;
        }

        @Override
        public GraphStageLogic createLogic(Attributes attributes) {
            return new GraphStageLogic(shape) {
                private @Nullable Runnable taken;

                {
                    setHandlers(in, out, new AbstractInOutHandler() {
                        @Override
                        public void onPush() {
                            Answer<T> answer = grab(in);
                            taken = answer.taken();
                            push(out, answer.message());
                        }

                        @Override
                        public void onPull() {
                            letGo();
                            if (isClosed(in)) {
                                completeStage();
                            } else {
                                pull(in);
                            }
                        }

                        @Override
                        public void onUpstreamFinish() {
                            if (taken == null) {
                                completeStage();
                            }
                        }
                    });
                }

                private void letGo() {
                    if (taken != null) {
                        taken.run();
                        taken = null;
                    }
                }

                @Override
                public void postStop() {
                    letGo();
                }
            };
        }
    }
}
