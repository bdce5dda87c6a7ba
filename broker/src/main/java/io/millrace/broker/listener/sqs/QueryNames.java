package io.millrace.broker.listener.sqs;

/**
 * The names of lists and maps in the query protocol, as in AWS's service model of SQS. All of them are flattened: they
 * have no name of their own, and each element has the name that this class returns.
 */
final class QueryNames {
    static final String VALUE = "Value";

    private QueryNames() {}

    /** @param member the name of the list or map in JSON */
    static String elementOf(String action, String member) {
        return switch (member) {
            case "Entries" -> action + "RequestEntry";
            case "Successful", "Results" -> action + "ResultEntry";
            case "Failed" -> "BatchResultErrorEntry";
            default -> Character.toUpperCase(member.charAt(0)) + member.substring(1, member.length() - "s".length());
        };
    }

    /** Returns the name of the key in an element of a map. */
    static String keyOf(String element) {
        return element.equals("Tag") ? "Key" : "Name";
    }
}
