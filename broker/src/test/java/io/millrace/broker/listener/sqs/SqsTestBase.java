package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.broker.TestBroker;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Optional;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.SqsClientBuilder;

/** A base class that drives one real broker with the AWS SDK, which also verifies the MD5 fields. */
public abstract class SqsTestBase extends SingleBrokerTestBase {
    protected static SqsClient sqs;

    @BeforeAll
    protected static void connect() {
        sqs = clientOf(broker).build();
    }

    @AfterAll
    protected static void disconnect() {
        sqs.close();
    }

    /** Returns the builder of a client that does not retry, so that a test sees every error. */
    public static SqsClientBuilder clientOf(TestBroker target) {
        return SqsClient.builder()
                .endpointOverride(target.httpUri(""))
                .region(Region.US_EAST_1)
                .credentialsProvider(StaticCredentialsProvider.create(AwsBasicCredentials.create("any", "any")))
                .overrideConfiguration(config -> config.retryStrategy(AwsRetryStrategy.doNotRetry()));
    }

    protected static String urlOf(String queue) {
        return broker.httpUri("/000000000000/" + queue).toString();
    }

    /** Checks that a call fails with this error code, and returns the exception. */
    protected static AwsServiceException assertFails(String code, ThrowingCallable call) {
        AwsServiceException thrown = catchThrowableOfType(AwsServiceException.class, call);
        assertThat(thrown).as("an error with the code %s", code).isNotNull();
        assertThat(thrown.awsErrorDetails().errorCode()).as(thrown.getMessage()).isEqualTo(code);
        return thrown;
    }

    /** Sends a request without the SDK. The JSON is written with single quotes. */
    protected static HttpResponse<String> post(String action, String json) throws Exception {
        HttpRequest request = HttpRequest.newBuilder(broker.httpUri("/"))
                .header("X-Amz-Target", "AmazonSQS." + action)
                .header("Content-Type", "application/x-amz-json-1.0")
                .POST(HttpRequest.BodyPublishers.ofString(json.replace('\'', '"')))
                .build();
        return broker.httpClient(Optional.empty()).send(request, HttpResponse.BodyHandlers.ofString());
    }
}
