package io.millrace.broker.listener.sqs;

import io.millrace.broker.listener.net.http1.Http1Request;
import io.millrace.protocol.security.AccessKeyFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The credentials of an SQS request. An SDK signs every request, so a client with other credentials than an access key
 * sends a signature with a made-up key, which is ignored.
 */
public sealed interface SqsCredentials {
    /** A request that names an access key of this product. See {@link SqsSignature}. */
    record Signed(String accessKeyId) implements SqsCredentials {}

    /** A password in the session token, which a cluster accepts only at a feature level without access keys. */
    record Password(String user, String password) implements SqsCredentials {
        @Override
        public String toString() {
            return user;
        }
    }

    /** @param authorization as in the HTTP API. It is empty if only a client certificate can apply. */
    record Http(String authorization) implements SqsCredentials {
        @Override
        public String toString() {
            return "Http";
        }
    }

    Pattern ACCESS_KEY_ID = Pattern.compile("Credential=\"?(.{1,256}?)/[0-9]{8}/");
    Pattern JSON_WEB_TOKEN = Pattern.compile("eyJ[\\w-]++\\.[\\w-]++\\.[\\w-]++");

    static SqsCredentials of(Http1Request request) {
        String authorization = header(request, "Authorization");
        if (!SqsSignature.isPresent(request)) {
            return new Http(authorization);
        }
        Matcher named = ACCESS_KEY_ID.matcher(authorization);
        String id = named.find() ? named.group(1) : "";
        String token = header(request, SqsSignature.TOKEN_HEADER);
        if (AccessKeyFormat.isId(id)) {
            return new Signed(id);
        } else if (JSON_WEB_TOKEN.matcher(token).matches()) {
            return new Http("Bearer " + token);
        }
        return token.isEmpty() || id.isEmpty() ? new Http("") : new Password(id, token);
    }

    private static String header(Http1Request request, String name) {
        return request.header(name).orElse("");
    }
}
