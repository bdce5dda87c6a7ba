package io.millrace.broker.listener.sqs;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Splitter;
import com.google.common.hash.Hashing;
import io.millrace.broker.listener.net.http1.Http1Request;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The check of an AWS Signature Version 4, over exactly the headers that the signature names. */
public final class SqsSignature {
    static final String TOKEN_HEADER = "X-Amz-Security-Token";

    private static final String ALGORITHM = "AWS4-HMAC-SHA256";
    private static final Duration CLOCK_DIFFERENCE_MAX = Duration.ofMinutes(15);
    private static final DateTimeFormatter DAY =
            DateTimeFormatter.ofPattern("uuuuMMdd").withZone(ZoneOffset.UTC);
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);
    private static final Pattern AUTHORIZATION =
            Pattern.compile(ALGORITHM + " ++Credential=\\w++/[0-9]{8}/(?<region>[^/]++)/sqs/aws4_request"
                    + ", *+SignedHeaders=(?<headers>[^, ]++), *+Signature=(?<signature>[0-9a-f]{64})");

    private SqsSignature() {}

    /** Returns whether the {@code Authorization} header of a request is a signature, valid or not. */
    static boolean isPresent(Http1Request head) {
        return head.header("Authorization").orElse("").startsWith("AWS4-");
    }

    /** Returns what is wrong with a request's signature, or empty if it is valid. The text does not quote the request. */
    public static Optional<String> problemOf(Http1Request head, byte[] body, String secret, Instant now) {
        Matcher authorization = AUTHORIZATION.matcher(CanonicalRequest.header(head, "authorization"));
        String timeHeader = head.header("x-amz-date").isPresent() ? "x-amz-date" : "date";
        Optional<Instant> time = parseTime(CanonicalRequest.header(head, timeHeader));
        if (!authorization.matches() || time.isEmpty()) {
            return Optional.of(
                    "the request needs X-Amz-Date or Date, and an " + ALGORITHM + " signature for the service sqs");
        } else if (head.header(TOKEN_HEADER).isPresent()) {
            return Optional.of("an access key has no session token; unset AWS_SESSION_TOKEN");
        } else if (Duration.between(time.get(), now).abs().compareTo(CLOCK_DIFFERENCE_MAX) > 0) {
            return Optional.of("the request was signed at " + time.get() + ", but the broker's time is " + now
                    + "; the clocks may differ by " + CLOCK_DIFFERENCE_MAX.toMinutes() + " minutes");
        }
        // Repeated names would multiply the size of the canonical request.
        List<String> signedHeaders = Splitter.on(';')
                .splitToStream(authorization.group("headers"))
                .distinct()
                .toList();
        // The action of the query protocol is in the URL or the body, which every signature covers.
        List<String> needed = JsonProtocol.matches(head)
                ? List.of("host", timeHeader, JsonProtocol.TARGET_HEADER.toString())
                : List.of("host", timeHeader);
        if (!signedHeaders.containsAll(needed)) {
            return Optional.of("the signature must cover the headers " + String.join(", ", needed));
        }
        byte[] expected = sign(
                CanonicalRequest.hash(head, signedHeaders, body), secret, time.get(), authorization.group("region"));
        return MessageDigest.isEqual(expected, HexFormat.of().parseHex(authorization.group("signature")))
                ? Optional.empty()
                : Optional.of("the signature is wrong; check AWS_SECRET_ACCESS_KEY, and that no proxy changes the"
                        + " path or a signed header, such as Host");
    }

    private static byte[] sign(String requestHash, String secret, Instant time, String region) {
        List<String> scope = List.of(DAY.format(time), region, "sqs", "aws4_request");
        byte[] key = ("AWS4" + secret).getBytes(UTF_8);
        for (String part : scope) {
            key = hmac(key, part);
        }
        return hmac(key, String.join("\n", ALGORITHM, TIME.format(time), String.join("/", scope), requestHash));
    }

    private static byte[] hmac(byte[] key, String text) {
        return Hashing.hmacSha256(key).hashString(text, UTF_8).asBytes();
    }

    /** Accepts the basic format of ISO 8601, and HTTP's format, which contains spaces. */
    private static Optional<Instant> parseTime(String value) {
        DateTimeFormatter format = value.contains(" ") ? DateTimeFormatter.RFC_1123_DATE_TIME : TIME;
        try {
            return Optional.of(format.parse(value, Instant::from));
        } catch (DateTimeParseException _) {
            return Optional.empty();
        }
    }
}
