package io.millrace.broker;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;

/** A produce or fetch stream on its own connection. It reads a response only when the test asks for one. */
final class RawGrpcStream implements AutoCloseable {
    private final ManagedChannel channel;
    private final ClientCall<byte[], byte[]> call;
    private final CompletableFuture<Boolean> accepted = new CompletableFuture<>();
    private final CompletableFuture<StatusRuntimeException> ended = new CompletableFuture<>();

    /** An empty element marks the end of the stream. */
    private final BlockingQueue<Optional<byte[]>> responses = new LinkedBlockingQueue<>();

    /** Starts a method of the message service, and takes ownership of the channel. */
    RawGrpcStream(ManagedChannel channel, String method) {
        this.channel = channel;
        this.call = channel.newCall(
                SingleBrokerTestBase.rawMethod(
                        "millrace.v1.MessageService/" + method, MethodDescriptor.MethodType.BIDI_STREAMING),
                CallOptions.DEFAULT);
        call.start(new Listener(), new Metadata());
    }

    static RawGrpcStream open(TestBroker broker, String method) {
        return new RawGrpcStream(broker.newChannel(Optional.empty(), Optional.empty()), method);
    }

    /** Opens a stream to a secure broker, with a certificate of the user. */
    static RawGrpcStream openAs(TestBroker broker, String user, String method) throws IOException {
        return new RawGrpcStream(broker.newChannel(Optional.empty(), Optional.of(broker.issueClient(user))), method);
    }

    /** Waits until the broker has accepted or rejected the stream. */
    boolean isAccepted() {
        return accepted.join();
    }

    void send(MessageLite message) {
        call.sendMessage(message.toByteArray());
    }

    <T> T receive(Parser<T> parser) throws IOException, InterruptedException {
        return parser.parseFrom(receive());
    }

    /** Returns the next message unparsed. */
    byte[] receive() throws InterruptedException {
        call.request(1);
        return responses.take().orElseThrow(ended::join);
    }

    /** Discards all responses, and returns the status that ends the stream. */
    StatusRuntimeException awaitEnd() throws InterruptedException, ExecutionException {
        call.request(Integer.MAX_VALUE);
        return ended.get();
    }

    @Override
    public void close() {
        channel.shutdownNow();
    }

    private final class Listener extends ClientCall.Listener<byte[]> {
        @Override
        public void onHeaders(Metadata headers) {
            accepted.complete(true);
        }

        @Override
        public void onMessage(byte[] message) {
            responses.add(Optional.of(message));
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            accepted.complete(false);
            ended.complete(status.asRuntimeException(trailers));
            responses.add(Optional.empty());
        }
    }
}
