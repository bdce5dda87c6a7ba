package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;

/**
 * The attribute {@code RedriveAllowPolicy}, which limits the queues that can choose a queue for their dead letters. It
 * is stored in the topic's settings, and the request layer enforces it for all protocols.
 *
 * @param sourceArns empty unless the permission is {@code byQueue}
 */
record RedriveAllowPolicy(String permission, List<String> sourceArns) {
    static final String NAME = "RedriveAllowPolicy";
    static final RedriveAllowPolicy ALLOW_ALL = new RedriveAllowPolicy("allowAll", List.of());

    private static final String PERMISSION = "redrivePermission";
    private static final String SOURCES = "sourceQueueArns";
    private static final int SOURCES_MAX = 10;

    /** @throws SqsException if the policy is invalid */
    static RedriveAllowPolicy parse(String json) {
        JsonNode policy = SqsJson.readPolicy(NAME, json, List.of(PERMISSION, SOURCES));
        String permission = policy.path(PERMISSION).asText();
        List<String> arns =
                policy.path(SOURCES).valueStream().map(JsonNode::asText).toList();
        if (!permission.matches("allowAll|denyAll|byQueue")) {
            throw SqsError.INVALID_ATTRIBUTE_VALUE.exception("The " + NAME + " is invalid: " + PERMISSION + " is '"
                    + permission + "', but must be allowAll, denyAll or byQueue.");
        } else if (policy.hasNonNull(SOURCES) && !policy.get(SOURCES).isArray()) {
            throw invalid(SOURCES + " must be a list");
        } else if (permission.equals("byQueue") ? arns.isEmpty() || arns.size() > SOURCES_MAX : !arns.isEmpty()) {
            throw invalid(SOURCES + " has " + arns.size() + " elements, but byQueue needs 1 to " + SOURCES_MAX
                    + ", and the other permissions allow none");
        }
        for (String arn : arns) {
            if (SqsQueue.nameInArn(arn).isEmpty()) {
                throw invalid(SOURCES + " has '" + arn + "', which is not the QueueArn of a queue");
            }
        }
        return new RedriveAllowPolicy(permission, arns.stream().distinct().toList());
    }

    private static SqsException invalid(String reason) {
        return SqsParameters.invalid("The " + NAME + " is invalid: " + reason + ".");
    }

    String toJson() {
        ObjectNode policy = JsonNodeFactory.instance.objectNode().put(PERMISSION, permission);
        sourceArns.forEach(arn -> policy.withArrayProperty(SOURCES).add(arn));
        return policy.toString();
    }
}
