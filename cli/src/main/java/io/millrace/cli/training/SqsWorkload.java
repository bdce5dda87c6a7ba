package io.millrace.cli.training;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.protocol.security.Pem;
import io.millrace.protocol.security.TlsStores;
import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.net.URL;
import java.util.Base64;
import java.util.Map;
import java.util.Optional;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;

/** The SQS protocol's part of the training: workers that send, receive and delete messages. */
final class SqsWorkload {
    private static final int MESSAGES = 300;
    private static final int THREADS = 4;
    private static final int TIMEOUT_MILLIS = 120_000;
    private static final String BODY = "x".repeat(250);
    private static final ObjectMapper JSON = new ObjectMapper();

    private final URL endpoint;
    private final SSLSocketFactory tls;
    private final String authorization;

    private SqsWorkload(TrainingLayout layout) throws IOException {
        endpoint = URI.create("https://" + layout.nodes().getFirst().httpAddress() + "/")
                .toURL();
        tls = TlsStores.context(Optional.empty(), Pem.readCertificates(layout.caFile()))
                .getSocketFactory();
        String credentials = TrainingLayout.USER + ":" + layout.password();
        authorization = "Basic " + Base64.getEncoder().encodeToString(credentials.getBytes(UTF_8));
    }

    static void run(TrainingLayout layout, String queue) throws Exception {
        SqsWorkload sqs = new SqsWorkload(layout);
        String url = sqs.call("CreateQueue", Map.of("QueueName", queue))
                .required("QueueUrl")
                .asText();
        Rounds.run(THREADS, MESSAGES, _ -> {
            sqs.call("SendMessage", Map.of("QueueUrl", url, "MessageBody", BODY));
            JsonNode received = sqs.call("ReceiveMessage", Map.of("QueueUrl", url, "WaitTimeSeconds", 20));
            for (JsonNode message : received.path("Messages")) {
                sqs.call("DeleteMessage", Map.of("QueueUrl", url, "ReceiptHandle", message.required("ReceiptHandle")));
            }
        });
    }

    private JsonNode call(String action, Map<String, Object> request) throws IOException {
        var connection = (HttpsURLConnection) endpoint.openConnection(Proxy.NO_PROXY);
        connection.setSSLSocketFactory(tls);
        connection.setReadTimeout(TIMEOUT_MILLIS);
        connection.setRequestProperty("Authorization", authorization);
        connection.setRequestProperty("Content-Type", "application/x-amz-json-1.0");
        connection.setRequestProperty("X-Amz-Target", "AmazonSQS." + action);
        connection.setDoOutput(true);
        JSON.writeValue(connection.getOutputStream(), request);
        try (InputStream response = connection.getInputStream()) {
            return JSON.readTree(response.readAllBytes());
        }
    }
}
