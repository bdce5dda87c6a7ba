package io.millrace.broker.listener.http;

import akka.http.javadsl.model.ContentType;
import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.ResponseEntity;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.millrace.protocol.v1.ErrorReason;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The media types and the error format of the schema registry's REST API. */
final class RegistryResponses {
    private static final Set<String> SUPPORTED = Set.of("schemas", "subjects", "compatibility", "config", "mode", "v1");
    private static final Set<String> UNSUPPORTED = Set.of("contexts", "exporters", "associations", "dek-registry");

    /** In order of preference. */
    private static final List<ContentType> TYPES = List.of(
            ContentTypes.parse("application/vnd.schemaregistry.v1+json"),
            ContentTypes.parse("application/vnd.schemaregistry+json"),
            ContentTypes.APPLICATION_JSON);

    private RegistryResponses() {}

    /** Converts a response if its path is the registry's. That includes the port's own errors, such as status 401. */
    static HttpResponse adapt(HttpRequest request, HttpResponse response) {
        Iterator<String> segments = request.getUri().pathSegments().iterator();
        String root = segments.hasNext() ? segments.next() : "";
        if (!SUPPORTED.contains(root) && !UNSUPPORTED.contains(root)) {
            return response;
        }
        String accepted = request.getHeader("Accept").map(HttpHeader::value).orElse("");
        ContentType type = TYPES.stream()
                .filter(candidate -> accepted.contains(candidate.toString()))
                .findFirst()
                .orElse(TYPES.get(0));
        HttpResponse converted = response.getAttribute(ErrorResponses.BODY)
                .map(error -> convertError(response, error))
                .orElse(response);
        return converted.withEntity((ResponseEntity) converted.entity().withContentType(type));
    }

    /** Keeps the statuses 408, 429, 503 and 504, which clients retry. A code of five digits starts with its status. */
    private static HttpResponse convertError(HttpResponse response, ErrorResponses.ErrorBody error) {
        int code = error.reason().equals(ErrorReason.SCHEMA_ERROR.name())
                ? Integer.parseInt(error.data().getOrDefault("code", "422"))
                : switch (response.status().intValue()) {
                    case 401 -> 40101;
                    case 403 -> 40301;
                    case 409 -> 42205; // Clients would take 409 for an incompatible schema.
                    case 500 -> 50001;
                    default -> response.status().intValue();
                };
        ObjectNode body =
                JsonNodeFactory.instance.objectNode().put("error_code", code).put("message", error.message());
        return response.withStatus(code < 1000 ? code : code / 100).withEntity(Json.bytes(body));
    }

    /** Returns the error for a path without an endpoint, if it belongs to a feature that only Confluent has. */
    static Optional<HttpResponse> unsupported(List<String> segments) {
        return segments.stream().findFirst().filter(UNSUPPORTED::contains).map(root -> unsupported("/" + root));
    }

    static HttpResponse unsupported(String feature) {
        return ErrorResponses.of(501, "NOT_IMPLEMENTED", "Millrace's schema registry does not support " + feature);
    }
}
