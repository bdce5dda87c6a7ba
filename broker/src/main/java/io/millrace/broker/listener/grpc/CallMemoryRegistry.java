package io.millrace.broker.listener.grpc;

import akka.NotUsed;
import akka.grpc.javadsl.Metadata;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import akka.japi.function.Function;
import akka.stream.javadsl.Source;
import akka.util.ByteString;
import io.millrace.broker.api.memory.OutboundResponse;
import io.millrace.broker.api.memory.ResponseMemoryPool;
import java.lang.ref.Cleaner;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A registry that opens a {@link ResponseMemoryPool} account for each call that reads or writes records, and lets the service
 * look it up. Thread-safe.
 */
final class CallMemoryRegistry {
    /** The header that identifies the call. Akka gRPC passes only a request's headers to a service. */
    private static final String HEADER = "millrace-call";
    /** Smaller responses are sent without accounting. */
    private static final int ACCOUNTED_BYTES_MIN = 16 << 10;

    private static final Cleaner CLEANER = Cleaner.create();

    private final ResponseMemoryPool memory;
    private final Map<String, ResponseMemoryPool.Account> open = new ConcurrentHashMap<>();
    private final AtomicLong lastCallId = new AtomicLong();

    CallMemoryRegistry(ResponseMemoryPool memory) {
        this.memory = memory;
    }

    /** Returns the account of a call. It can be found only while the service is handling the call. */
    ResponseMemoryPool.Account accountOf(Metadata metadata) {
        return metadata.getText(HEADER).map(open::get).orElseGet(() -> memory.open(""));
    }

    CompletionStage<HttpResponse> serve(
            HttpRequest request, String connection, Function<HttpRequest, CompletionStage<HttpResponse>> service)
            throws Exception {
        String call = Long.toString(lastCallId.incrementAndGet());
        ResponseMemoryPool.Account account = memory.open(connection);
        open.put(call, account);
        // The last header with a given name wins, so a client cannot override this one.
        return service.apply(request.addHeaders(List.of(RawHeader.create(HEADER, call))))
                .whenComplete((response, thrown) -> open.remove(call))
                .thenApply(response -> response.entity() instanceof HttpEntity.Strict strict
                        ? accountUntilSent(response, strict, account)
                        : response); // a stream closes its own account
    }

    private static HttpResponse accountUntilSent(
            HttpResponse response, HttpEntity.Strict strict, ResponseMemoryPool.Account account) {
        ByteString content = strict.getData();
        if (content.size() < ACCOUNTED_BYTES_MIN) {
            account.close();
            return response;
        }
        Runnable onSent = account::close;
        // Akka HTTP silently drops a response whose connection is closed.
        CLEANER.register(onSent, account::close);
        Source<ByteString, NotUsed> data = Source.single(new OutboundResponse<>(content, onSent))
                .via(new OutboundResponse.SendStage<>())
                .watchTermination((notUsed, done) -> OutboundResponse.onStreamEnd(done, account::close));
        return response.withEntity(HttpEntities.create(strict.getContentType(), content.size(), data));
    }
}
