package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.ListDeadLettersRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.testing.Await;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.services.sqs.model.Message;

/** Tests an SQS queue whose share group has a filter. */
@Tag("slow")
class SqsFilterTest extends SqsTestBase {
    @Test
    void largeOrderIsDeliveredAndABrokenOneIsADeadLetterWithoutARedrivePolicy() {
        String url = sqs.createQueue(request -> request.queueName("orders")).queueUrl();
        var groups = QueueServiceGrpc.newBlockingStub(broker.channel());
        groups.alterShareGroup(AlterShareGroupRequest.newBuilder()
                .setGroup("orders")
                .putSettings("filter", "json.items.exists(item, item.count > 10)")
                .build());
        String broken = "{\"items\": [{\"count\": 11}";
        String large = "{\"items\": [" + "{\"count\":1},".repeat(1_499) + "{\"count\":11}]}";
        for (String body : List.of(broken, "ping", large)) {
            sqs.sendMessage(request -> request.queueUrl(url).messageBody(body));
        }

        assertThat(sqs.receiveMessage(request ->
                                request.queueUrl(url).maxNumberOfMessages(10).waitTimeSeconds(20))
                        .messages())
                .map(Message::body)
                .containsExactly(large);
        var list = ListDeadLettersRequest.newBuilder()
                .setGroup("orders")
                .setTopic("orders")
                .build();
        Await.until("there is a dead letter", () -> groups.listDeadLetters(list).getDeadLettersCount() > 0);
        assertThat(groups.listDeadLetters(list).getDeadLettersList())
                .singleElement()
                .asString()
                .contains("the filter failed", "not valid JSON");
    }
}
