package io.millrace.client;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.millrace.protocol.v1.BeginTransactionRequest;
import io.millrace.protocol.v1.BeginTransactionResponse;
import io.millrace.protocol.v1.EndTransactionRequest;
import io.millrace.protocol.v1.EndTransactionResponse;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.Transaction;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;

/** A transaction coordinator that bumps the epoch at every end, or fails as scripted. It writes no markers. */
final class FakeTransactionCoordinator extends TransactionServiceGrpc.TransactionServiceImplBase {
    private final Queue<RuntimeException> endFailures = new ArrayDeque<>();
    private final List<String> log = new ArrayList<>();
    private long producerId = 500;
    private boolean takenOver;

    /** Fails the next commit or abort requests, one per reason. */
    synchronized void failNextEnds(ErrorReason... reasons) {
        for (ErrorReason reason : reasons) {
            endFailures.add(FakeCluster.error(Status.Code.UNAVAILABLE, reason, null, Map.of()));
        }
    }

    /** Fails the next commit or abort request with a retry delay that exceeds the call's timeout. */
    synchronized void timeOutNextEnd(ErrorReason reason) {
        endFailures.add(FakeCluster.error(Status.Code.UNAVAILABLE, reason, Duration.ofHours(1), Map.of()));
    }

    /** Omits the next transaction from all further responses. */
    synchronized void takeOver() {
        takenOver = true;
    }

    /** Returns the requests, with the epoch of each commit and abort. */
    synchronized List<String> log() {
        return List.copyOf(log);
    }

    @Override
    public synchronized void beginTransaction(
            BeginTransactionRequest request, StreamObserver<BeginTransactionResponse> observer) {
        log.add("begin");
        Transaction.Builder first = Transaction.newBuilder()
                .setTransactionalId(request.getTransactionalId())
                .setProducerId(producerId++);
        FakeBroker.respond(
                observer,
                () -> BeginTransactionResponse.newBuilder()
                        .setTransaction(first)
                        .build());
    }

    @Override
    public void commitTransaction(EndTransactionRequest request, StreamObserver<EndTransactionResponse> observer) {
        FakeBroker.respond(observer, () -> end("commit", request.getTransaction()));
    }

    @Override
    public void abortTransaction(EndTransactionRequest request, StreamObserver<EndTransactionResponse> observer) {
        FakeBroker.respond(observer, () -> end("abort", request.getTransaction()));
    }

    private synchronized EndTransactionResponse end(String kind, Transaction transaction) {
        log.add(kind + " " + transaction.getProducerEpoch());
        if (!endFailures.isEmpty()) {
            throw endFailures.remove();
        }
        return takenOver
                ? EndTransactionResponse.getDefaultInstance()
                : EndTransactionResponse.newBuilder()
                        .setNext(transaction.toBuilder().setProducerEpoch(transaction.getProducerEpoch() + 1))
                        .build();
    }
}
