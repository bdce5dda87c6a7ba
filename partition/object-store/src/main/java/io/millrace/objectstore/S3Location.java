package io.millrace.objectstore;

import java.net.URI;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;

/**
 * The validated parts of an {@code s3://} URL.
 *
 * @param prefix empty, or a path with a final slash
 */
record S3Location(String bucket, String prefix, Map<String, String> options) {
    /** The pattern of each option's value. */
    private static final Map<String, String> OPTIONS = Map.of(
            "endpoint", "https?://[^?]+",
            "region", "[\\w-]+",
            "sse", "AES256|aws:kms",
            "kms-key", "[\\w:/-]+",
            "path-style", "true|false");

    static S3Location of(URI uri) {
        String bucket = uri.getAuthority();
        if (bucket == null || !bucket.matches("[\\w.-]+")) {
            throw ObjectStores.invalid("expected a bucket after s3://; name a server with ?endpoint=http://host:port");
        }
        Map<String, String> options = new HashMap<>();
        for (String option :
                uri.getQuery() == null ? new String[0] : uri.getQuery().split("&", -1)) {
            String[] parts = option.split("=", 2);
            String pattern = OPTIONS.get(parts[0]);
            if (pattern == null) {
                throw ObjectStores.invalid("unknown option; the options are " + new TreeSet<>(OPTIONS.keySet()));
            } else if (parts.length < 2 || !parts[1].matches(pattern) || options.put(parts[0], parts[1]) != null) {
                throw ObjectStores.invalid(parts[0] + " needs one value that matches " + pattern);
            } else if (parts[0].equals("endpoint")
                    && ObjectStores.parse(parts[1]).getHost() == null) {
                throw ObjectStores.invalid("the endpoint has no valid host name");
            }
        }
        if (options.containsKey("kms-key") && !"aws:kms".equals(options.get("sse"))) {
            throw ObjectStores.invalid("kms-key needs sse=aws:kms");
        }
        return new S3Location(
                bucket, (uri.getPath() + "/").replaceAll("/+", "/").substring(1), Map.copyOf(options));
    }

    Optional<String> option(String name) {
        return Optional.ofNullable(options.get(name));
    }
}
