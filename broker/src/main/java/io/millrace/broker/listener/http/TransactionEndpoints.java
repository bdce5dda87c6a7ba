package io.millrace.broker.listener.http;

import io.millrace.api.transaction.TransactionApi;
import io.millrace.protocol.v1.DescribeTransactionRequest;
import io.millrace.protocol.v1.ListTransactionsRequest;
import java.util.List;

/** The read-only endpoints about transactions. The abort action is in {@link JsonActions}. */
final class TransactionEndpoints {
    private TransactionEndpoints() {}

    static List<HttpEndpoint> endpoints(TransactionApi api) {
        return List.of(
                HttpEndpoint.asyncJson("/api/v1/transactions", request -> api.listTransactions(
                                ListTransactionsRequest.getDefaultInstance(), request.caller())
                        .thenApply(ProtoJson::fields)),
                HttpEndpoint.asyncJson("/api/v1/transactions/{id}", request -> api.describeTransaction(
                                DescribeTransactionRequest.newBuilder()
                                        .setTransactionalId(request.parameter(0))
                                        .build(),
                                request.caller())
                        .thenApply(ProtoJson::fields)));
    }
}
