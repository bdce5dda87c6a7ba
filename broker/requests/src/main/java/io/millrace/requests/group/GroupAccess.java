package io.millrace.requests.group;

import io.millrace.coordinator.format.GroupReply;
import io.millrace.errors.SecurityError;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.TopicPartitions;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.List;
import java.util.stream.Stream;

/** The checks of group operations that involve the group's topics. Thread-safe. */
final class GroupAccess {
    private final AccessControl access;

    GroupAccess(AccessControl access) {
        this.access = access;
    }

    /** Requires READ on the topics too, because no other member can consume the partitions that a member holds. */
    void requireMember(RequestContext caller, String group, List<String> topics) {
        access.require(caller, Operation.READ, Resource.group(group));
        access.requireTopics(caller, Operation.READ, topics.stream());
    }

    /** Returns the principal whose members the caller may remove. An operator may remove any member. */
    Owner remover(RequestContext caller) {
        return access.allows(caller, Operation.ALTER, Resource.CLUSTER) ? Owner.NONE : access.owner(caller);
    }

    /** Checks the result of a heartbeat, because the member's rights may have changed since it joined. */
    void requireAssignment(RequestContext caller, String group, HeartbeatResponse assigned) {
        access.require(caller, Operation.READ, Resource.group(group));
        requireAssignedTopics(caller, Operation.READ, assigned);
    }

    void requireAssignedTopics(RequestContext caller, Operation operation, HeartbeatResponse assigned) {
        Stream<String> topics = assigned.getAssignmentList().stream().map(TopicPartitions::getTopic);
        requireWithoutNaming(caller, operation, topics.filter(name -> !name.isEmpty())); // a deleted topic has no name
    }

    /** As in Kafka, a group can be described only by a caller that may describe all of its topics. */
    void requireDescription(RequestContext caller, GroupReply.Described group) {
        Stream<String> subscribed = group.getMembersList().stream().flatMap(member -> member.getTopicsList().stream());
        requireWithoutNaming(
                caller, Operation.DESCRIBE, Stream.concat(group.getTopicNamesMap().values().stream(), subscribed));
    }

    /** Checks topics that the request did not name. Only the audit log gets the name of one that is denied. */
    private void requireWithoutNaming(RequestContext caller, Operation operation, Stream<String> topics) {
        if (!access.deniedTopics(caller, operation, topics).isEmpty()) {
            throw new SecurityError.NotAuthorized(operation.name(), Resource.Type.TOPIC.name(), "").asException();
        }
    }
}
