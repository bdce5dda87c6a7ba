package io.millrace.requests.standby;

import static io.millrace.requests.group.GroupRequestValidator.check;
import static java.util.concurrent.CompletableFuture.completedFuture;

import com.google.protobuf.ByteString;
import io.millrace.coordinator.format.SchemaCommand;
import io.millrace.coordinator.format.SchemaReply;
import io.millrace.protocol.v1.StateItem;
import java.util.concurrent.CompletionStage;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The copy of the schema registry. Its one item has no name and no content. A tool reads the keys when its version
 * changes.
 */
record RegistryTransfer() implements ItemTransfer {
    private static final Pattern KEY = Pattern.compile("(?s)counter|subject/.*|id/(\\d{1,10})");

    @Override
    public StateItem.Kind kind() {
        return StateItem.Kind.SCHEMAS;
    }

    @Override
    public CompletionStage<StateItem> read(FencedCalls calls, StateItem request) {
        return request.getName().isEmpty() && !request.hasAfter()
                ? completedFuture(
                        StateItem.newBuilder().addEncoded(ByteString.EMPTY).build())
                : send(calls, request, SchemaCommand.newBuilder().setReadCopy(request));
    }

    @Override
    public CompletionStage<?> write(FencedCalls calls, StateItem request) {
        return send(calls, request, SchemaCommand.newBuilder().setWriteCopy(request));
    }

    private static CompletionStage<StateItem> send(
            FencedCalls calls, StateItem request, SchemaCommand.Builder command) {
        Matcher key = KEY.matcher(request.hasAfter() ? request.getAfter() : request.getName());
        boolean isKey = key.matches() && (key.group(1) == null || Long.parseLong(key.group(1)) <= Integer.MAX_VALUE);
        check(isKey || (request.hasAfter() && request.getAfter().isEmpty()), "name", "is not a key of the registry");
        return calls.send(request.getName(), command, SchemaReply.parser(), SchemaReply::getRejected)
                .thenApply(SchemaReply::getItem);
    }
}
