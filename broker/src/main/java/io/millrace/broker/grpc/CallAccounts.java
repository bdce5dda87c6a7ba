package io.millrace.broker.grpc;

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
import java.lang.ref.Cleaner;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/** Opens an account of {@link AnswerMemory} for each call that reads or writes records, which the service finds again. Thread-safe. */
final class CallAccounts {
    /** Akka gRPC passes nothing of a request to a service but its headers. */
    private static final String HEADER = "millrace-call";
    /** An answer below this is sent as it is: it takes no room worth counting. */
    private static final int COUNTED_MIN = 16 << 10;

    private static final Cleaner CLEANER = Cleaner.create();

    private final AnswerMemory memory;
    private final Map<String, AnswerMemory.Account> open = new ConcurrentHashMap<>();
    private final AtomicLong last = new AtomicLong();

    CallAccounts(AnswerMemory memory) {
        this.memory = memory;
    }

    AnswerMemory.Account open(String connection) {
        return memory.open(connection);
    }

    /** While the call is given to the service. */
    AnswerMemory.Account accountOf(Metadata metadata) {
        return metadata.getText(HEADER).map(open::get).orElseGet(() -> memory.open(""));
    }

    CompletionStage<HttpResponse> serve(
            HttpRequest request, String connection, Function<HttpRequest, CompletionStage<HttpResponse>> service)
            throws Exception {
        String call = Long.toString(last.incrementAndGet());
        AnswerMemory.Account account = memory.open(connection);
        open.put(call, account);
        // Of several headers with one name the last counts, whatever the client sent.
        return service.apply(request.addHeaders(List.of(RawHeader.create(HEADER, call))))
                .whenComplete((response, thrown) -> open.remove(call))
                .thenApply(response -> response.entity() instanceof HttpEntity.Strict whole
                        ? countedUntilTaken(response, whole, account)
                        : response); // a stream, which sees to its account itself
    }

    private static HttpResponse countedUntilTaken(
            HttpResponse response, HttpEntity.Strict whole, AnswerMemory.Account account) {
        ByteString content = whole.getData();
        if (content.size() < COUNTED_MIN) {
            account.close();
            return response;
        }
        Runnable taken = account::close;
        // Akka HTTP drops an answer whose connection is gone without a word.
        CLEANER.register(taken, account::close);
        Source<ByteString, NotUsed> data = Source.single(new Answer<>(content, taken))
                .via(new Answer.Sending<>())
                .watchTermination((notUsed, done) -> RecordReads.atEnd(done, account::close));
        return response.withEntity(HttpEntities.create(whole.getContentType(), content.size(), data));
    }
}
