package io.millrace.copy.kafka;

import static java.net.http.HttpResponse.BodyHandlers.ofInputStream;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.admin.schema.SchemaVersion;
import io.millrace.copy.CopyException;
import io.millrace.copy.schema.RegistrySnapshot;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Read-only access to a registry with Confluent's REST API. It downloads each version once. Not thread-safe. */
final class SourceRegistry {
    static final int RESPONSE_BYTES_MAX = 8 << 20;
    private static final int TOTAL_BYTES_MAX = 256 << 20;
    private static final ObjectMapper JSON = new ObjectMapper();

    /** A failure that a later attempt may not have. */
    static final class UnavailableException extends RuntimeException {
        UnavailableException(String message) {
            super(message);
        }
    }

    private record Download(int id, SchemaSource schema, int sizeBytes) {}

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final HttpRequest.Builder request = HttpRequest.newBuilder();
    private final String url;
    private final Duration timeout;
    private Map<String, Download> downloads = Map.of();

    /** @param credentials USER:PASSWORD, or null */
    SourceRegistry(URI url, @Nullable String credentials, Duration timeout) {
        this.url = url.toString().replaceFirst("/+$", "");
        this.timeout = timeout;
        request.header("Accept", "application/vnd.schemaregistry.v1+json, application/json");
        if (credentials != null) {
            request.header("Authorization", "Basic " + Base64.getEncoder().encodeToString(credentials.getBytes(UTF_8)));
        }
    }

    /** Reads everything except modes, because a source is often read-only during a migration. */
    RegistrySnapshot read(Predicate<String> selected) {
        JsonNode subjects = get("/subjects?deleted=true");
        if (!subjects.isArray()) {
            throw new CopyException(url + " has no list of subjects; check --schema-registry");
        }
        var snapshot = new RegistrySnapshot(new ArrayList<>(), new HashMap<>(), new HashMap<>(), 0);
        snapshot.settings().put("", settings("/config"));
        Map<String, Download> current = new HashMap<>();
        long bytes = 0;
        for (String subject : texts(subjects).stream().filter(selected).toList()) {
            String encoded = URLEncoder.encode(subject, UTF_8).replace("+", "%20");
            String versions = "/subjects/" + encoded + "/versions";
            // In this order, a version that is added between the requests does not look deleted.
            JsonNode all = get(versions + "?deleted=true");
            Set<String> live = texts(get(versions));
            for (JsonNode number : all) {
                String path = versions + "/" + number.asInt() + "?deleted=true";
                Download found = Objects.requireNonNullElseGet(downloads.get(path), () -> download(path));
                bytes += found.sizeBytes();
                if (bytes > TOTAL_BYTES_MAX) {
                    throw new CopyException(url + " has more than 256 MiB of schemas; select fewer with --subjects");
                }
                current.put(path, found);
                boolean deleted = !live.contains(number.asText());
                var version = new SchemaVersion(
                        subject, number.asInt(), found.id(), found.schema().type(), deleted);
                snapshot.versions().add(version);
                snapshot.schemas().put(found.id(), found.schema());
            }
            snapshot.settings().put(subject, settings("/config/" + encoded));
        }
        downloads = current;
        return snapshot;
    }

    private Download download(String path) {
        JsonNode json = get(path);
        String type = json.path("schemaType").asText("AVRO");
        if (json.isMissingNode()) {
            throw new UnavailableException(url + path + " was deleted while the mirror read the registry");
        } else if (json.path("id").asInt() < 1 || !type.matches("AVRO|PROTOBUF|JSON") || json.hasNonNull("ruleSet")) {
            throw new CopyException(url + path + " has data rules or an unknown format; exclude it with --subjects");
        }
        List<SchemaSource.Reference> references = new ArrayList<>();
        for (JsonNode it : json.path("references")) {
            references.add(new SchemaSource.Reference(
                    it.path("name").asText(),
                    it.path("subject").asText(),
                    it.path("version").asInt()));
        }
        var schema = new SchemaSource(
                SchemaSource.Type.valueOf(type), json.path("schema").asText(), references);
        return new Download(
                json.path("id").asInt(), schema, 512 + json.toString().length());
    }

    private Map<String, String> settings(String path) {
        JsonNode json = get(path);
        Map<String, String> settings = new HashMap<>();
        settings.put("compatibility", json.path("compatibilityLevel").asText(""));
        settings.put("normalize", json.path("normalize").asText(""));
        settings.values().removeIf(String::isEmpty);
        return settings;
    }

    private static Set<String> texts(JsonNode array) {
        Set<String> texts = new TreeSet<>();
        array.forEach(element -> texts.add(element.asText()));
        return texts;
    }

    /** Returns a missing node for status 404. The timeout includes the body. Redirects are not followed. */
    private JsonNode get(String path) {
        String failed = "cannot read " + url + path + ": ";
        try {
            var response = http.send(
                    request.uri(URI.create(url + path)).timeout(timeout).build(), ofInputStream());
            int status = response.statusCode();
            try (InputStream in = response.body()) {
                FutureTask<byte[]> reading = new FutureTask<>(() -> in.readNBytes(RESPONSE_BYTES_MAX + 1));
                ForkJoinPool.commonPool().execute(reading);
                byte[] body = reading.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
                if (status >= 500 || status == 408 || status == 429) {
                    throw new UnavailableException(failed + "HTTP " + status);
                } else if (status != 200 && status != 404) {
                    throw new CopyException(failed + "HTTP " + status + "; check the URL and --registry-credentials");
                } else if (body.length > RESPONSE_BYTES_MAX) {
                    throw new CopyException(failed + "the response exceeds 8 MiB; check --schema-registry");
                }
                JsonNode json = JSON.readTree(body);
                if (status == 404 && !json.has("error_code")) { // A proxy's error must not look like a deletion.
                    throw new UnavailableException(failed + "HTTP 404");
                }
                return status == 404 ? JSON.missingNode() : json;
            }
        } catch (JsonProcessingException e) {
            throw new UnavailableException(failed + "the response is not JSON; check --schema-registry");
        } catch (IOException | ExecutionException | TimeoutException e) {
            throw new UnavailableException(failed + e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CopyException("interrupted");
        }
    }
}
