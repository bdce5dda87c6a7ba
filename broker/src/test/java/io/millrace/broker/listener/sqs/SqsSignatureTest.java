package io.millrace.broker.listener.sqs;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Splitter;
import com.google.common.io.Resources;
import io.millrace.broker.listener.net.http1.Http1Text;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks requests that real clients have signed. */
class SqsSignatureTest {
    private static final String SECRET = "A".repeat(40);
    private static final Instant SIGNED_AT = Instant.parse("2027-01-10T02:03:25Z");

    /** From botocore, with one more header from a proxy. */
    private static final String REQUEST = """
            POST /?b=2&a=x%20y HTTP/1.1
            Host: localhost:9192
            Content-Type: application/x-amz-json-1.0
            X-Amz-Target: AmazonSQS.ReceiveMessage
            x-amzn-query-mode: true
            X-Amz-Date: 20270110T020325Z
            X-Forwarded-Proto: https
            Authorization: AWS4-HMAC-SHA256 Credential=MRAK2222222222222222/20270110/eu-west-1/sqs/aws4_request, \
            SignedHeaders=content-type;host;x-amz-date;x-amz-target;x-amzn-query-mode, \
            Signature=d27f49dc86805656a3c91a2b19f0447367cde9fb7e4b98dce94b748b95b6398f

            {"QueueUrl":"jobs"}""";

    /**
     * The file has requests of the AWS SDK for Java 1.12.788, of botocore 1.43 with every header signed, and
     * of botocore 1.29 in the query protocol.
     */
    @Test
    void recordedRequestsAreValid() throws IOException {
        String recorded = Resources.toString(Resources.getResource(getClass(), "signed-requests.txt"), ISO_8859_1);

        assertThat(Splitter.on("\n---\n").splitToList(recorded.strip()))
                .hasSizeGreaterThan(1)
                .allSatisfy(request -> assertThat(problemOf(request)).isEmpty());
    }

    /** From botocore 1.29. */
    @Test
    void signatureCoversTheActionOfAGetRequest() {
        String request = """
                GET /000000000000/jobs?Action=SendMessage&MessageBody=a+b%2B%C3%A9 HTTP/1.1
                Host: localhost:9192
                X-Amz-Date: 20270110T020325Z
                Authorization: AWS4-HMAC-SHA256 Credential=MRAK2222222222222222/20270110/us-east-1/sqs/aws4_request, \
                SignedHeaders=host;x-amz-date, \
                Signature=c1ebf373ac412ad319f0d92db089765f7fa084d4274784bf0dca0df2e519689f

                """;

        assertThat(problemOf(request)).isEmpty();
        assertThat(problemOf(request.replace("SendMessage", "PurgeQueue"))).isPresent();
        assertThat(problemOf(request.replace("jobs", "other"))).isPresent();
    }

    @Test
    void signatureIsValidWithinFifteenMinutes() {
        for (int sign : List.of(-1, 1)) {
            assertThat(problemOf(REQUEST, SECRET, SIGNED_AT.plusSeconds(sign * 900L)))
                    .isEmpty();
            assertThat(problemOf(REQUEST, SECRET, SIGNED_AT.plusSeconds(sign * 901L))
                            .orElseThrow())
                    .contains("15 minutes");
        }
    }

    @Test
    void proxyMayChangeWhatIsNotSigned() {
        assertThat(List.of(
                        REQUEST.replace("Proto: https", "Proto: " + "x".repeat(4096)),
                        REQUEST.replace("POST /", "POST https://localhost:9192/"),
                        REQUEST.replace("b=2&a=x%20y", "a=%78%20y&b=2")))
                .allSatisfy(request -> assertThat(problemOf(request)).isEmpty());
    }

    @Test
    void everySignedPartMatters() {
        assertThat(problemOf(REQUEST, "B".repeat(40), SIGNED_AT)).isPresent();
        assertThat(List.of(
                        REQUEST.replace("jobs", "other"),
                        REQUEST.replace("POST /", "POST /other"),
                        REQUEST.replace("?b=2&a=x%20y", ""),
                        REQUEST.replace("x%20y", "x%zz"),
                        REQUEST.replace("x-amzn-query-mode: true\n", ""),
                        REQUEST.replace("ReceiveMessage", "PurgeQueue"),
                        REQUEST.replace("Host:", "X-Amz-Target: AmazonSQS.PurgeQueue\nHost:"),
                        REQUEST.replace("020325Z", "020326Z"),
                        REQUEST.replace("eu-west-1", "eu-west-2"),
                        REQUEST.replace(":9192", ":9193")))
                .allSatisfy(
                        changed -> assertThat(problemOf(changed).orElseThrow()).contains("signature is wrong"));
    }

    @Test
    void hostTimeAndActionMustBeSigned() {
        assertThat(List.of(
                        REQUEST.replace("host;", ""),
                        REQUEST.replace("x-amz-date;", ""),
                        REQUEST.replace("x-amz-date;", "date;"),
                        REQUEST.replace("X-Amz-Date:", "Date:"),
                        REQUEST.replace("x-amz-target;", "")))
                .allSatisfy(
                        request -> assertThat(problemOf(request).orElseThrow()).contains("must cover"));
    }

    @Test
    void malformedSignatureIsRefused() {
        assertThat(List.of(
                        REQUEST.replace("20270110T020325Z", "yesterday"),
                        REQUEST.replace("X-Amz-Date:", "X-Other:"),
                        REQUEST.replace("/sqs/", "/s3/"),
                        REQUEST.replace("host;", "host;;"),
                        REQUEST.replace("Signature=", "Signature=0")))
                .allSatisfy(request -> assertThat(problemOf(request)).isPresent());
    }

    private static Optional<String> problemOf(String request) {
        return problemOf(request, SECRET, SIGNED_AT);
    }

    private static Optional<String> problemOf(String request, String secret, Instant now) {
        String[] headAndBody = request.split("\n\n", 2);
        return SqsSignature.problemOf(Http1Text.head(headAndBody[0]), headAndBody[1].getBytes(ISO_8859_1), secret, now);
    }
}
