package io.millrace.coordinator.group.classic;

import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicReply;

/**
 * The receiver of the decisions of {@link ClassicGroups}. It must not send a response before all metadata that was
 * stored in the same call, or in an earlier one, is committed.
 */
public interface ClassicOutput {
    /** Writes the group's metadata to the log. It replaces the earlier metadata. */
    void store(String group, ClassicGroupMetadata metadata);

    /** Responds to a request, which may be one from an earlier call. Each request gets one response. */
    void respond(long requestId, ClassicReply reply);
}
