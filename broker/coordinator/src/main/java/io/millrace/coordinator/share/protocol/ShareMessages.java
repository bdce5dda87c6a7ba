package io.millrace.coordinator.share.protocol;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.errors.ApiError;

/** Factories for the messages of {@code share_commands.proto}. */
public final class ShareMessages {
    public static final ShareReply DONE = reply().setDone(true).build();

    /** The reply to a command that only a later version knows. */
    public static final ShareReply UNKNOWN = rejected(CommonMessages.UNKNOWN_COMMAND);

    private ShareMessages() {}

    public static ShareCommand.Builder command(String group) {
        return ShareCommand.newBuilder().setGroup(group);
    }

    /** Starts a command to which Kafka's rules apply. */
    public static ShareCommand.Builder kafkaCommand(String group) {
        return command(group).setKafka(true);
    }

    public static ShareReply.Builder reply() {
        return ShareReply.newBuilder();
    }

    public static ShareReply rejected(ApiError error) {
        return reply().setRejected(CommonMessages.encode(error)).build();
    }
}
