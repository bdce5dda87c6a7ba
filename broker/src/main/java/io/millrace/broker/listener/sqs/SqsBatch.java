package io.millrace.broker.listener.sqs;

import io.millrace.requests.request.ExceptionMapper;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The rules that the batch actions share. An error of one entry does not fail the others. */
final class SqsBatch {
    private static final int ENTRIES_MAX = 10;
    private static final Pattern ID = Pattern.compile("[A-Za-z0-9_-]{1,80}");

    /** An entry of a request. */
    interface Entry {
        @Nullable String id();
    }

    /** The result of an entry that returns nothing. */
    record Success(String id) {}

    record Failure(String id, boolean senderFault, String code, String message) {}

    record Response<R>(List<R> successful, List<Failure> failed) {}

    private SqsBatch() {}

    /**
     * Checks the number of entries and their ids.
     *
     * @throws SqsException if the whole batch is invalid
     */
    static void check(List<? extends Entry> entries) {
        if (entries.isEmpty()) {
            throw SqsError.EMPTY_BATCH_REQUEST.exception("The batch must have at least one entry.");
        } else if (entries.size() > ENTRIES_MAX) {
            throw SqsError.TOO_MANY_ENTRIES_IN_BATCH_REQUEST.exception(
                    "The batch has " + entries.size() + " entries, but the limit is " + ENTRIES_MAX + ".");
        }
        Set<String> ids = new HashSet<>();
        for (Entry entry : entries) {
            String id = Objects.requireNonNullElse(entry.id(), "");
            if (!ID.matcher(id).matches()) {
                throw SqsError.INVALID_BATCH_ENTRY_ID.exception(
                        "The id of an entry must have 1 to 80 letters, digits, hyphens or underscores: '" + id + "'");
            } else if (!ids.add(id)) {
                throw SqsError.BATCH_ENTRY_IDS_NOT_DISTINCT.exception("Two entries have the id '" + id + "'.");
            }
        }
    }

    /** Returns the id of an entry that has passed {@link #check}. */
    static String idOf(Entry entry) {
        return Objects.requireNonNull(entry.id());
    }

    /**
     * Starts an operation for each entry, in order, and collects the results.
     *
     * <p>SDKs retry a failed call, but not a failed entry. The call therefore fails as a whole if no entry has
     * succeeded and one has a temporary error. It also does so if the caller lacks a right or the queue is gone.
     *
     * @param entries have passed {@link #check}
     * @param operation may throw or fail
     */
    static <E extends Entry, R> CompletionStage<Response<R>> run(
            List<E> entries, Function<E, CompletionStage<R>> operation, ExceptionMapper errors) {
        List<CompletableFuture<R>> results = entries.stream()
                .map(entry -> CompletableFuture.completedFuture(entry).thenCompose(operation))
                .toList();
        return CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
                .handle((done, thrown) -> collect(entries, results, errors));
    }

    private static <R> Response<R> collect(
            List<? extends Entry> entries, List<CompletableFuture<R>> results, ExceptionMapper errors) {
        boolean allFailed = results.stream().allMatch(CompletableFuture::isCompletedExceptionally);
        Response<R> response = new Response<>(new ArrayList<>(), new ArrayList<>());
        for (int i = 0; i < entries.size(); i++) {
            try {
                response.successful().add(results.get(i).join());
            } catch (CompletionException | CancellationException e) {
                SqsException failure = SqsException.of(e, errors);
                SqsError error = failure.error();
                if (allFailed && concernsWholeCall(error)) {
                    throw failure;
                }
                response.failed()
                        .add(new Failure(
                                idOf(entries.get(i)), error.isSenderFault(), error.code(), failure.getMessage()));
            }
        }
        return response;
    }

    private static boolean concernsWholeCall(SqsError error) {
        return !error.isSenderFault() || error == SqsError.ACCESS_DENIED || error == SqsError.QUEUE_DOES_NOT_EXIST;
    }
}
