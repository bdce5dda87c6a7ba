package io.millrace.broker.listener.sqs;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The credentials of an SQS request. Verifying a SigV4 signature needs the plain secret, which brokers do not store.
 * The signature is therefore ignored: the access key id is the user's name, and the session token is the password or an
 * OAuth token. A secure cluster accepts only TLS.
 */
public final class SqsCredentials {
    /** Added to the error of a failed authentication. */
    static final String HINT = "Set AWS_ACCESS_KEY_ID to the user's name, and AWS_SESSION_TOKEN to the password or an"
            + " OAuth token. The secret access key is ignored.";

    private static final String SIGNATURE_SCHEME = "AWS4-";
    private static final Pattern ACCESS_KEY = Pattern.compile("Credential=\"?(.{1,256}?)/[0-9]{8}/");
    private static final Pattern JSON_WEB_TOKEN = Pattern.compile("eyJ[\\w-]++\\.[\\w-]++\\.[\\w-]++");

    private SqsCredentials() {}

    static boolean isSigned(HttpRequest request) {
        return header(request, "Authorization").startsWith(SIGNATURE_SCHEME);
    }

    /** Returns the equivalent {@code Authorization} value. It is empty if only a client certificate can apply. */
    public static String authorization(HttpRequest request) {
        String authorization = header(request, "Authorization");
        String token = header(request, "X-Amz-Security-Token");
        if (!isSigned(request)) {
            return authorization;
        } else if (JSON_WEB_TOKEN.matcher(token).matches()) {
            return "Bearer " + token;
        }
        Matcher accessKey = ACCESS_KEY.matcher(authorization);
        if (token.isEmpty() || !accessKey.find()) {
            return "";
        }
        byte[] basic = (accessKey.group(1) + ":" + token).getBytes(StandardCharsets.UTF_8);
        return "Basic " + Base64.getEncoder().encodeToString(basic);
    }

    private static String header(HttpRequest request, String name) {
        return request.getHeader(name).map(HttpHeader::value).orElse("");
    }
}
