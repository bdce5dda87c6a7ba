package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.TestBroker;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.QueueDoesNotExistException;

/** Tests the routing, the errors and the lookup of queues. */
@Tag("slow")
class SqsEndpointTest extends SqsTestBase {
    private static final String SIGNATURE = "AWS4-HMAC-SHA256 Credential=any/20270101/r/sqs/aws4_request";

    @Test
    void everyTopicExceptAnInternalOneIsAQueue() {
        String topic = newTopic(1);

        assertThat(sqs.getQueueUrl(request -> request.queueName(topic)).queueUrl())
                .isEqualTo(urlOf(topic));
        for (String name : List.of("missing", "__groups", "not a name")) {
            assertThat(assertFails(
                            "AWS.SimpleQueueService.NonExistentQueue",
                            () -> sqs.getQueueUrl(request -> request.queueName(name))))
                    .isInstanceOf(QueueDoesNotExistException.class);
        }
        assertFails("MissingParameter", () -> sqs.getQueueUrl(request -> {}));
    }

    @Test
    void queuesAreListedByPrefixInPages() {
        List.of("list", "list-a", "list-b", "list-c", "lists").forEach(name -> create(name, 1, 1));

        assertThat(sqs
                        .listQueuesPaginator(
                                request -> request.queueNamePrefix("list-").maxResults(2))
                        .stream()
                        .map(page -> page.queueUrls()))
                .containsExactly(List.of(urlOf("list-a"), urlOf("list-b")), List.of(urlOf("list-c")));
        assertThat(sqs.listQueues(request -> request.queueNamePrefix("list")).queueUrls())
                .hasSize(5);
        assertThat(sqs.listQueues(request -> request.queueNamePrefix("__")).hasQueueUrls())
                .isFalse();
        assertFails("InvalidParameterValue", () -> sqs.listQueues(request -> request.maxResults(0)));
    }

    @Test
    void unsupportedActionNamesTheSupportedOnes() {
        assertThat(assertFails("AWS.SimpleQueueService.UnsupportedOperation", () -> sqs.addPermission(request -> {})))
                .hasMessageContainingAll("AddPermission", "GetQueueUrl");
    }

    @Test
    void queryProtocolRunsTheSameActions() throws Exception {
        String queue = "/000000000000/by-query";

        assertThat(send(200, form("/", "Action=CreateQueue&QueueName=by-query&Tag.1.Key=a&Tag.1.Value=b")))
                .contains("<QueueUrl>" + urlOf("by-query") + "</QueueUrl>");
        assertThat(send(200, get(queue + "?Action=ListQueueTags"))).contains("<Tag><Key>a</Key><Value>b</Value></Tag>");
        assertThat(send(200, form(queue, "Action=ReceiveMessage"))).contains("<ReceiveMessageResult/>");
        send(200, get(queue + "?Action=SendMessage&MessageBody=a%0D%3C").header("Authorization", SIGNATURE));

        assertThat(send(200, form("/", "QueueUrl=by-query&WaitTimeSeconds=20&Action=ReceiveMessage")))
                .contains("<Body>a&#xD;&lt;</Body>");
    }

    @Test
    void queryProtocolGetsItsErrorsInXml() throws Exception {
        assertThat(send(400, form("/", "Action=GetQueueUrl&QueueName=missing")))
                .contains("<Type>Sender</Type><Code>AWS.SimpleQueueService.NonExistentQueue</Code>");
        assertThat(send(400, form("/", "Action=Other"))).contains("<Code>InvalidAction</Code>");
        assertThat(send(400, form("/prefix", "").header("Authorization", SIGNATURE)))
                .contains("<Code>MissingAction</Code>");
        assertThat(send(400, get("/?Action=ListQueues&X-Amz-Signature=0")))
                .contains("<ErrorResponse", "presigned URLs");
    }

    @Test
    void webPageCannotChangeAQueue() throws Exception {
        String topic = newTopic(1);
        String deletion = "Action=DeleteQueue&QueueUrl=" + topic;

        assertThat(send(403, get("/?" + deletion))).contains("Use POST");
        assertThat(send(403, form("/", deletion).header("Origin", "http://page.example")))
                .contains("<Code>AccessDenied</Code>");

        assertThat(topicNamed(topic).getName()).isEqualTo(topic);
    }

    private static HttpRequest.Builder get(String target) {
        return HttpRequest.newBuilder(broker.httpUri(target));
    }

    private static HttpRequest.Builder form(String path, String body) {
        return get(path)
                .header("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
                .POST(HttpRequest.BodyPublishers.ofString(body));
    }

    private static String send(int status, HttpRequest.Builder request) throws Exception {
        var response = broker.httpClient(Optional.empty()).send(request.build(), HttpResponse.BodyHandlers.ofString());
        assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
        return response.body();
    }

    @Test
    void readOnlyPortAllowsOnlyQueries(@TempDir Path other) throws Exception {
        try (TestBroker readOnly = TestBroker.start(other, Map.of("millrace.http.read-only", "on"));
                SqsClient client = clientOf(readOnly).build()) {
            assertThat(client.listQueues().queueUrls()).isEmpty();
            assertThat(assertFails("AccessDenied", () -> client.createQueue(request -> request.queueName("jobs"))))
                    .hasMessageContaining("read-only");
        }
    }

    @Test
    void malformedJsonIsTheSendersFault() throws Exception {
        for (String json : List.of("", "null", "[]", "{", "{'QueueName':{}}", "{} {}")) {
            var response = post("GetQueueUrl", json);
            assertThat(response.statusCode()).as(json).isEqualTo(400);
            assertThat(response.headers().firstValue("x-amzn-query-error")).contains("InvalidParameterValue;Sender");
        }
    }
}
