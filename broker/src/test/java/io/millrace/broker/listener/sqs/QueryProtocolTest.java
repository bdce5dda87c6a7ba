package io.millrace.broker.listener.sqs;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.millrace.broker.listener.net.http1.Http1Request;
import io.millrace.broker.listener.net.http1.Http1Response;
import io.millrace.broker.listener.net.http1.Http1Text;
import java.io.ByteArrayInputStream;
import java.net.URLEncoder;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the forms and the XML of the query protocol. The names are those of AWS's service model. */
class QueryProtocolTest {
    private static final QueryProtocol PROTOCOL = QueryProtocol.INSTANCE;
    private static final String FORM = "Content-Type: application/x-www-form-urlencoded";

    record Entry(
            @Nullable String id,
            @Nullable Integer delaySeconds,
            @Nullable String messageBody,
            Map<String, MessageAttribute> messageAttributes) {}

    record Request(
            @Nullable String queueUrl,
            List<Entry> entries,
            List<String> attributeNames,
            Map<String, String> attributes,
            @JsonProperty("tags") Map<String, String> tags) {}

    record Message(String body, Map<String, MessageAttribute> messageAttributes) {}

    record Messages(List<Message> messages) {}

    private static Request read(String target, String form) {
        Http1Request head = Http1Text.request("POST " + target, FORM);
        byte[] body = form.getBytes(UTF_8);
        return PROTOCOL.read(PROTOCOL.actionOf(head, body), head, body, Request.class);
    }

    private static Request read(String form) {
        return read("/", "Action=Send&" + form);
    }

    private static String resultOf(String action, Object result) {
        return Http1Text.bodyOf(PROTOCOL.success(action, result, "id"))
                .replaceAll("^<\\?xml.*?><" + action + "Response xmlns=.*?>", "")
                .replace("<ResponseMetadata><RequestId>id</RequestId></ResponseMetadata></" + action + "Response>", "");
    }

    private static String parsedText(Http1Response response, String element) throws Exception {
        return DocumentBuilderFactory.newDefaultInstance()
                .newDocumentBuilder()
                .parse(new ByteArrayInputStream(Http1Text.bodyOf(response).getBytes(UTF_8)))
                .getElementsByTagName(element)
                .item(0)
                .getTextContent();
    }

    @Test
    void formIsTheSameRequestAsItsJson() {
        Request form = read("""
                QueueUrl=jobs&Version=2012-11-05&AttributeName.10=c&AttributeName.2=b&AttributeName.1=a\
                &Attribute.1.Name=Policy&Attribute.1.Value=&Tag.1.Key=a.b&Tag.1.Value=x+y%2B\
                &SendRequestEntry.2.Id=second&SendRequestEntry.1.Id=first&SendRequestEntry.1.DelaySeconds=5\
                &SendRequestEntry.1.MessageAttribute.1.Name=n\
                &SendRequestEntry.1.MessageAttribute.1.Value.DataType=Binary\
                &SendRequestEntry.1.MessageAttribute.1.Value.BinaryValue=AAH%2F""");
        String json = """
                {"QueueUrl": "jobs", "AttributeNames": ["a", "b", "c"], "Attributes": {"Policy": ""},
                 "tags": {"a.b": "x y+"}, "Entries": [{"Id": "first", "DelaySeconds": 5,
                 "MessageAttributes": {"n": {"DataType": "Binary", "BinaryValue": "AAH/"}}}, {"Id": "second"}]}""";

        assertThat(form).usingRecursiveComparison().isEqualTo(SqsJson.read(json.getBytes(UTF_8), Request.class));
    }

    @Test
    void singleElementNeedsNoNumberAndAnEmptyValueIsAnEmptyList() {
        assertThat(read("AttributeName=All&Tag.Key=a&Tag.Value=b"))
                .isEqualTo(new Request(null, List.of(), List.of("All"), Map.of(), Map.of("a", "b")));
        assertThat(read("AttributeName=&AttributeNames=&Entries=&SendRequestEntry"))
                .isEqualTo(new Request(null, List.of(), List.of(), Map.of(), Map.of()));
    }

    @Test
    void pathSelectsTheQueueUnlessAParameterDoes() {
        assertThat(QueueResolver.nameOf(read("/sqs/123/jobs/?Action=Send", "").queueUrl()))
                .isEqualTo("jobs");
        assertThat(read("/123/jobs?QueueUrl=other", "Action=Send").queueUrl()).isEqualTo("other");
        assertThat(read("/sqs", "Action=Send").queueUrl()).isNull();
        assertThatThrownBy(() -> read("/123/jobs", "Action=ListQueues")).hasMessageContaining("not valid at the URL");
    }

    @Test
    void actionIsAWholeParameter() {
        Http1Request head = Http1Text.request("POST /", FORM);

        assertThat(PROTOCOL.actionOf(head, "NoAction=A&b=Action=B&Action=C".getBytes(UTF_8)))
                .isEqualTo("C");
        assertThat(PROTOCOL.actionOf(head, "Action&Act".getBytes(UTF_8))).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "QueueUrl=100%, not URL-encoded",
        "QueueUrl=%ED%A0%80, not valid UTF-8",
        "Action=Other, occurs twice",
        "Attribute.1.Name=a, Attribute.1.Value",
        "Attribute.1.Value=a, Attribute.1.Name",
        "AttributeName.1=a&AttributeName.01=b, Two elements",
        "AttributeName.1=a&AttributeName=b, Number all",
        "SendRequestEntry.1.DelaySeconds=soon, DelaySeconds",
        "SendRequestEntry.1.MessageAttribute.1.Name=a&SendRequestEntry.1.MessageAttribute.1.Value.BinaryValue=*, Binary"
    })
    void malformedFormIsRefused(String form, String message) {
        assertThatThrownBy(() -> read(form)).isInstanceOf(SqsException.class).hasMessageContaining(message);
    }

    @Test
    void formHasTheLimitsOfJson() {
        assertThatThrownBy(() -> read("a&".repeat(5_000))).hasMessageContaining("more than 5000 parameters");
        assertThatThrownBy(() -> read("a".repeat(1_025))).hasMessageContaining("1024");
    }

    @Test
    void everyLegalCharacterSurvivesTheRoundTrip() throws Exception {
        String text = " \r\n\r]]>&#xD;"
                + IntStream.rangeClosed(0, Character.MAX_CODE_POINT)
                        .filter(c -> c < 0x11000 || c % 251 == 0 || c == Character.MAX_CODE_POINT)
                        .mapToObj(Character::toString)
                        .filter(MessageText::isValid)
                        .collect(Collectors.joining());

        Request request = read("SendRequestEntry.1.MessageBody=" + URLEncoder.encode(text, UTF_8));
        var response = PROTOCOL.success("Receive", new Messages(List.of(new Message(text, Map.of()))), "id");

        assertThat(text.equals(request.entries().getFirst().messageBody())).isTrue();
        assertThat(text.equals(parsedText(response, "Body"))).isTrue();
        assertThat(Http1Text.bodyOf(response).contains(Character.toString(Character.MAX_CODE_POINT)))
                .isTrue();
    }

    @Test
    void listsAndMapsAreFlattened() {
        var attributes = Map.of("a", new MessageAttribute("Binary", null, new byte[] {0, 1, -1}));
        var batch = new SqsBatch.Response<>(
                List.of(new SqsBatch.Success("a")), List.of(new SqsBatch.Failure("b", true, "C", "m")));

        assertThat(resultOf("Receive", new Messages(List.of(new Message("x", attributes), new Message("", Map.of())))))
                .isEqualTo("<ReceiveResult><Message><Body>x</Body><MessageAttribute><Name>a</Name><Value>"
                        + "<DataType>Binary</DataType><BinaryValue>AAH/</BinaryValue></Value></MessageAttribute>"
                        + "</Message><Message><Body></Body></Message></ReceiveResult>");
        assertThat(resultOf("Delete", batch))
                .isEqualTo("<DeleteResult><DeleteResultEntry><Id>a</Id></DeleteResultEntry><BatchResultErrorEntry>"
                        + "<Id>b</Id><SenderFault>true</SenderFault><Code>C</Code><Message>m</Message>"
                        + "</BatchResultErrorEntry></DeleteResult>");
        assertThat(resultOf("Purge", SqsAction.NO_RESULT)).isEmpty();
    }

    @Test
    void errorIsWellFormedWhateverItQuotes() throws Exception {
        Http1Response response = PROTOCOL.failure(SqsError.SERVICE_UNAVAILABLE.exception("<\uFFFF>"), "id");

        assertThat(response.status()).isEqualTo(503);
        assertThat(parsedText(response, "Type")).isEqualTo("Receiver");
        assertThat(parsedText(response, "Code")).isEqualTo("ServiceUnavailable");
        assertThat(parsedText(response, "Message")).isEqualTo("<\uFFFD>");
    }
}
