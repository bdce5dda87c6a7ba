package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.headers.RawHeader;
import io.millrace.broker.listener.grpc.transport.FileResponses;
import io.millrace.common.net.ReceiveMemoryPool;
import io.millrace.requests.memory.ResponseBacklog;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.RequestContext;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/** The memory accounts of the open calls that read or write records. Thread-safe. */
final class CallMemoryRegistry {
    /** The header that identifies the call. Akka gRPC passes only a request's headers to a service. */
    private static final String HEADER = "millrace-call";

    private record Entry(ResponseMemoryPool.Account account, ResponseBacklog backlog, FileResponses files) {}

    private final ResponseMemoryPool memory;
    private final Map<String, Entry> accounts = new ConcurrentHashMap<>();
    private final AtomicLong lastCallId = new AtomicLong();

    CallMemoryRegistry(ResponseMemoryPool memory) {
        this.memory = memory;
    }

    /** Opens an account that is closed when the call ends. Returns the request with the header that refers to it. */
    HttpRequest open(
            HttpRequest request,
            RequestContext caller,
            ReceiveMemoryPool.Account receiveMemory,
            FileResponses files,
            CompletionStage<Void> callEnded) {
        String call = Long.toString(lastCallId.incrementAndGet());
        ResponseMemoryPool.Account account = memory.open(caller);
        accounts.put(call, new Entry(account, new ResponseBacklog(receiveMemory), files));
        var _ = callEnded.thenRun(() -> {
            accounts.remove(call);
            account.close();
        });
        return request.removeHeader(HEADER).addHeader(RawHeader.create(HEADER, call));
    }

    /**
     * Returns the account of a call.
     *
     * @throws CancellationException if the call has already ended
     */
    ResponseMemoryPool.Account accountOf(Metadata metadata) {
        return entryOf(metadata).account();
    }

    /** Returns the backlog of a call, and throws like {@link #accountOf}. */
    ResponseBacklog backlogOf(Metadata metadata) {
        return entryOf(metadata).backlog();
    }

    /** Returns the responses of a call that are sent from files, and throws like {@link #accountOf}. */
    FileResponses filesOf(Metadata metadata) {
        return entryOf(metadata).files();
    }

    private Entry entryOf(Metadata metadata) {
        return metadata.getText(HEADER)
                .map(accounts::get)
                .orElseThrow(() -> new CancellationException("The call has ended"));
    }
}
