package io.millrace.tiering;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;

/** The encoding of manifests and pages: a line with the format version and a checksum, and then one line of JSON. */
final class JsonFormat {
    static final int BYTES_MAX = 4 << 20;

    private static final String PREFIX = "millrace-remote 1 ";
    private static final ObjectMapper JSON = new ObjectMapper()
            .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
            .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES);

    private JsonFormat() {}

    static byte[] encode(Object value) throws IOException {
        String json = JSON.writeValueAsString(value) + "\n";
        return (headerOf(json) + "\n" + json).getBytes(StandardCharsets.UTF_8);
    }

    /** @throws IllegalArgumentException if the bytes are corrupt */
    static <T> T decode(byte[] bytes, Class<T> type) {
        String[] lines = new String(bytes, StandardCharsets.UTF_8).split("\n", 2);
        if (lines.length < 2 || !lines[0].equals(headerOf(lines[1]))) {
            throw new IllegalArgumentException(lines[0].startsWith(PREFIX) ? "wrong checksum" : "unknown format");
        }
        try {
            JsonNode json = JSON.readTree(lines[1]);
            if (type == RemoteManifest.class && json instanceof ObjectNode manifest && !json.has("discarded")) {
                manifest.putArray("discarded"); // the only optional property
            }
            return JSON.treeToValue(json, type);
        } catch (JsonProcessingException e) {
            throw new IllegalArgumentException(e.getOriginalMessage(), e);
        }
    }

    private static String headerOf(String json) {
        byte[] bytes = json.getBytes(StandardCharsets.UTF_8);
        return PREFIX + HexFormat.of().toHexDigits(Block.checksum(bytes, 0, bytes.length));
    }
}
