package io.millrace.broker.listener.sqs.differential;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import software.amazon.awssdk.core.SdkPojo;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.QueueAttributeName;
import software.amazon.awssdk.services.sqs.model.SqsException;

/** One of the two servers, and the outcomes of the calls that a scenario has made to it. */
final class SqsSide {
    /** Fields and attributes whose values each server chooses. Only their presence is compared. */
    private static final List<String> OPAQUE = List.of(
            "MessageId",
            "ReceiptHandle",
            "SequenceNumber",
            "NextToken",
            "Message",
            "SenderId",
            "SentTimestamp",
            "ApproximateFirstReceiveTimestamp",
            "CreatedTimestamp",
            "LastModifiedTimestamp");

    final SqsClient sqs;

    /** The outcomes by label. A result has one entry for each field, so that a difference names its field. */
    final Map<String, Map<String, String>> outcomes = new LinkedHashMap<>();

    SqsSide(SqsClient sqs) {
        this.sqs = sqs;
    }

    /** Makes a call, and records its result or its error. */
    void check(String label, Supplier<Object> call) {
        Map<String, String> fields = new TreeMap<>();
        try {
            flatten("", call.get(), fields);
            fields.put("outcome", "ok");
        } catch (SqsException e) {
            // ElasticMQ does not send the codes of the older protocol, so the SDK's class is compared if there is one.
            String type = e.getClass() == SqsException.class
                    ? e.awsErrorDetails().errorCode()
                    : e.getClass().getSimpleName();
            fields.put("outcome", String.valueOf(type).replace("Exception", "") + " " + e.statusCode());
        } catch (SdkClientException e) {
            fields.put("outcome", "rejected by the SDK"); // for example, because of a wrong MD5
        }
        if (outcomes.put(label, fields) != null) {
            throw new IllegalArgumentException("The label '" + label + "' is used twice");
        }
    }

    /** Creates a queue with these names and values of attributes, and returns its URL. */
    String create(String name, String... attributes) {
        return sqs.createQueue(it -> it.queueName(name).attributesWithStrings(map(attributes)))
                .queueUrl();
    }

    void send(String url, String body) {
        sqs.sendMessage(it -> it.queueUrl(url).messageBody(body));
    }

    /** Receives up to ten messages with all their attributes. */
    List<Message> receive(String url, int waitSeconds) {
        return sqs.receiveMessage(it -> it.queueUrl(url)
                        .maxNumberOfMessages(10)
                        .waitTimeSeconds(waitSeconds)
                        .messageAttributeNames("All")
                        .messageSystemAttributeNamesWithStrings("All"))
                .messages();
    }

    /** Receives all visible messages, because a server may return fewer than it has. */
    List<Message> receiveAll(String url) {
        List<Message> all = new ArrayList<>();
        while (all.addAll(receive(url, 0))) {
            if (all.size() > 1_000) {
                throw new AssertionError(url + " keeps delivering messages");
            }
        }
        return all;
    }

    Map<String, String> attributes(String url, String... names) {
        return sqs.getQueueAttributes(it -> it.queueUrl(url).attributeNamesWithStrings(names))
                .attributesAsStrings();
    }

    /** Returns the numbers of visible, in-flight and delayed messages. */
    List<String> counts(String url) {
        List<QueueAttributeName> names = List.of(
                QueueAttributeName.APPROXIMATE_NUMBER_OF_MESSAGES,
                QueueAttributeName.APPROXIMATE_NUMBER_OF_MESSAGES_NOT_VISIBLE,
                QueueAttributeName.APPROXIMATE_NUMBER_OF_MESSAGES_DELAYED);
        var values = sqs.getQueueAttributes(it -> it.queueUrl(url).attributeNames(names));
        return names.stream().map(values.attributes()::get).toList();
    }

    static Map<String, String> map(String... namesAndValues) {
        Map<String, String> map = new LinkedHashMap<>();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            map.put(namesAndValues[i], namesAndValues[i + 1]);
        }
        return map;
    }

    private static void flatten(String path, Object value, Map<String, String> fields) {
        if (value instanceof SdkPojo pojo) {
            pojo.sdkFields().forEach(it -> flatten(path + "." + it.memberName(), it.getValueOrDefault(pojo), fields));
        } else if (value instanceof Map<?, ?> map) {
            map.forEach((name, entry) -> flatten(path + "." + name, entry, fields));
        } else if (value instanceof List<?> list) {
            for (int i = 0; i < list.size(); i++) {
                flatten(path + "." + i, list.get(i), fields);
            }
        } else if (value != null) {
            String text =
                    value.toString().replaceAll("^http://.*/", "URL/").replaceAll("arn:aws:sqs:[^:]*:[0-9]*:", "ARN:");
            boolean isOpaque = OPAQUE.contains(path.substring(path.lastIndexOf('.') + 1));
            fields.put(path, isOpaque ? "present" : text.length() > 200 ? "hash " + text.hashCode() : text);
        }
    }
}
