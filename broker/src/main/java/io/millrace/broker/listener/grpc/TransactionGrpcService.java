package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.protocol.v1.BeginTransactionRequest;
import io.millrace.protocol.v1.BeginTransactionResponse;
import io.millrace.protocol.v1.DescribeTransactionRequest;
import io.millrace.protocol.v1.EndTransactionRequest;
import io.millrace.protocol.v1.EndTransactionResponse;
import io.millrace.protocol.v1.ForceAbortTransactionRequest;
import io.millrace.protocol.v1.ListTransactionsRequest;
import io.millrace.protocol.v1.ListTransactionsResponse;
import io.millrace.protocol.v1.TransactionDescription;
import io.millrace.protocol.v1.TransactionServicePowerApi;
import io.millrace.requests.transaction.TransactionApi;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@link TransactionApi}. */
final class TransactionGrpcService implements TransactionServicePowerApi {
    private final TransactionApi api;

    TransactionGrpcService(TransactionApi api) {
        this.api = api;
    }

    @Override
    public CompletionStage<BeginTransactionResponse> beginTransaction(
            BeginTransactionRequest request, Metadata metadata) {
        return api.beginTransaction(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<EndTransactionResponse> commitTransaction(EndTransactionRequest request, Metadata metadata) {
        return api.commitTransaction(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<EndTransactionResponse> abortTransaction(EndTransactionRequest request, Metadata metadata) {
        return api.abortTransaction(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListTransactionsResponse> listTransactions(
            ListTransactionsRequest request, Metadata metadata) {
        return api.listTransactions(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<TransactionDescription> describeTransaction(
            DescribeTransactionRequest request, Metadata metadata) {
        return api.describeTransaction(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<TransactionDescription> forceAbortTransaction(
            ForceAbortTransactionRequest request, Metadata metadata) {
        return api.forceAbortTransaction(request, CallContexts.of(metadata));
    }
}
