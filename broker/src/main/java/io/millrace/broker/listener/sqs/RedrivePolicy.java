package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.google.common.primitives.Ints;
import java.util.List;

/** The attribute {@code RedrivePolicy} of a queue that has a dead-letter queue. */
record RedrivePolicy(String targetArn, int receiveCount) {
    static final String NAME = "RedrivePolicy";

    private static final String TARGET = "deadLetterTargetArn";
    private static final String COUNT = "maxReceiveCount";
    private static final int COUNT_MAX = 1_000;
    private static final int DEFAULT_COUNT = 10;

    /** @throws SqsException if the policy is invalid for this source queue */
    static RedrivePolicy parse(String json, String source) {
        JsonNode policy = SqsJson.readPolicy(NAME, json, List.of(TARGET, COUNT));
        String arn = policy.path(TARGET).asText();
        String target = SqsQueue.nameInArn(arn)
                .orElseThrow(() -> invalid(TARGET + " is '" + arn + "', but must be the QueueArn of a queue"));
        // Clients send the count as a number or as a string.
        String countText = policy.hasNonNull(COUNT) ? policy.get(COUNT).asText() : String.valueOf(DEFAULT_COUNT);
        Integer count = Ints.tryParse(countText);
        if (count == null || count < 1 || count > COUNT_MAX) {
            throw invalid(COUNT + " is " + policy.get(COUNT) + ", but must be from 1 to " + COUNT_MAX);
        } else if (target.equals(source)) {
            throw invalid("a queue cannot be its own dead-letter queue");
        } else if (SqsQueue.isFifo(target) != SqsQueue.isFifo(source)) {
            throw invalid("both queues must be FIFO queues, or both must be standard queues");
        }
        return new RedrivePolicy(arn, count);
    }

    /** SQS reports a fault in this policy as one of a parameter, not of an attribute. */
    static SqsException invalid(String reason) {
        return SqsParameters.invalid("The " + NAME + " is invalid: " + reason + ".");
    }

    /** Returns the name of the dead-letter queue. */
    String target() {
        return SqsQueue.nameInArn(targetArn).orElseThrow();
    }

    String toJson() {
        return JsonNodeFactory.instance
                .objectNode()
                .put(TARGET, targetArn)
                .put(COUNT, receiveCount)
                .toString();
    }
}
