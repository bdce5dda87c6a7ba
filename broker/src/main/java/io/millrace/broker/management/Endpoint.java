package io.millrace.broker.management;

import akka.http.javadsl.model.HttpMethod;
import akka.http.javadsl.model.HttpMethods;
import akka.http.javadsl.model.HttpResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * An HTTP method and path, with its handler.
 *
 * @param path the path template, in which each parameter is a whole segment in braces: {@code /api/v1/topics/{topic}}
 */
record Endpoint(HttpMethod method, String path, Handler handler) {

    /** A request handler. It may throw or fail with any exception that {@link Errors} can map. */
    @FunctionalInterface
    interface Handler {
        CompletionStage<HttpResponse> answer(Asked asked);
    }

    /**
     * A request to an endpoint.
     *
     * @param parameters the path parameters, in order
     * @param body the body of a POST, otherwise empty
     */
    record Asked(List<String> parameters, String body) {
        Asked {
            parameters = List.copyOf(parameters);
        }

        String parameter(int place) {
            return parameters.get(place);
        }
    }

    /** Creates a GET endpoint whose JSON content is available immediately. */
    static Endpoint page(String path, Supplier<Object> content) {
        return get(path, asked -> CompletableFuture.completedFuture(Json.ok(content.get())));
    }

    /** Creates a GET endpoint whose JSON content is computed asynchronously. */
    static Endpoint later(String path, Function<Asked, CompletionStage<?>> content) {
        return get(path, asked -> content.apply(asked).thenApply(Json::ok));
    }

    static Endpoint get(String path, Handler handler) {
        return new Endpoint(HttpMethods.GET, path, handler);
    }

    /** Creates a POST endpoint with a JSON body. */
    static Endpoint post(String path, Handler handler) {
        return new Endpoint(HttpMethods.POST, path, handler);
    }

    /** Returns the path parameters, or empty if the path does not match. */
    Optional<List<String>> match(List<String> segments) {
        String[] own = path.substring(1).split("/", -1);
        if (own.length != segments.size()) {
            return Optional.empty();
        }
        List<String> parameters = new ArrayList<>();
        for (int i = 0; i < own.length; i++) {
            if (own[i].startsWith("{")) {
                parameters.add(segments.get(i));
            } else if (!own[i].equals(segments.get(i))) {
                return Optional.empty();
            }
        }
        return Optional.of(parameters);
    }
}
