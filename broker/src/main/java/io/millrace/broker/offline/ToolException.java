package io.millrace.broker.offline;

/** The refusal or failure of an offline tool. The message is a complete explanation for the operator. */
final class ToolException extends RuntimeException {
    private static final long serialVersionUID = 1;

    ToolException(String message) {
        super(message);
    }
}
