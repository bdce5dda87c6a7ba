package io.millrace.errors;

import static io.millrace.common.net.ClientText.escape;
import static io.millrace.errors.ErrorDescription.error;
import static io.millrace.errors.ErrorDescription.name;
import static io.millrace.errors.ErrorDescription.quote;

import com.google.rpc.Code;
import io.millrace.common.serialization.SerialName;
import io.millrace.protocol.v1.ErrorReason;

/** An error of a consumer group or a share group. */
public sealed interface GroupError extends ApiError {
    @SerialName("unknown-group")
    record UnknownGroup(String group) implements GroupError {
        @Override
        public ErrorDescription describe() {
            return error(Code.NOT_FOUND, ErrorReason.UNKNOWN_GROUP, "there is no group " + quote(group))
                    .with("group", escape(group));
        }
    }

    /** A settlement for a message that the member of a share group does not hold. */
    @SerialName("lease-expired")
    record LeaseExpired(String group) implements GroupError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.LEASE_EXPIRED,
                            "the message's lease has ended or belongs to another consumer; renew leases in time, or"
                                    + " raise the group's lease.ms")
                    .with("group", escape(group));
        }
    }

    @SerialName("unknown-member")
    record UnknownMember(String group, String memberId) implements GroupError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.NOT_FOUND,
                            ErrorReason.UNKNOWN_MEMBER,
                            "group " + quote(group) + " has no member " + quote(memberId)
                                    + "; its session may have expired")
                    .with("group", escape(group))
                    .with("member_id", escape(memberId));
        }
    }

    @SerialName("fenced-member-epoch")
    record FencedMemberEpoch(String group, String memberId, long memberEpoch, long currentEpoch) implements GroupError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.FENCED_MEMBER_EPOCH,
                            "member " + quote(memberId) + " of group " + quote(group) + " is in epoch " + currentEpoch
                                    + ", not " + memberEpoch)
                    .with("group", escape(group))
                    .with("member_id", escape(memberId))
                    .with("member_epoch", memberEpoch)
                    .with("current_epoch", currentEpoch);
        }
    }

    /**
     * Another member uses the instance id.
     *
     * @param memberId the member that holds the instance id
     */
    @SerialName("instance-id-in-use")
    record InstanceIdInUse(String group, String instanceId, String memberId) implements GroupError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.ALREADY_EXISTS,
                            ErrorReason.INSTANCE_ID_IN_USE,
                            "instance id " + quote(instanceId) + " of group " + quote(group) + " is in use by member "
                                    + quote(memberId) + "; wait until that member leaves or its session expires")
                    .with("group", escape(group))
                    .with("instance_id", escape(instanceId))
                    .with("member_id", escape(memberId));
        }
    }

    @SerialName("group-not-empty")
    record GroupNotEmpty(String group, int members) implements GroupError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.GROUP_NOT_EMPTY,
                            "group " + quote(group) + " has members (" + members
                                    + "); this operation requires an empty group")
                    .with("group", escape(group))
                    .with("members", members);
        }
    }

    @SerialName("partition-not-owned")
    record PartitionNotOwned(String group, String memberId, String topic, int partition) implements GroupError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.PARTITION_NOT_OWNED,
                            "member " + quote(memberId) + " of group " + quote(group) + " does not own "
                                    + name(topic, partition) + " in the given epoch")
                    .with("group", escape(group))
                    .with("member_id", escape(memberId))
                    .withPartition(topic, partition);
        }
    }

    /**
     * The offset is beyond the end of the log.
     *
     * @param latest the offset that the next record will get
     */
    @SerialName("offset-beyond-log-end")
    record OffsetBeyondLogEnd(String topic, int partition, long offset, long latest) implements GroupError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.OUT_OF_RANGE,
                            ErrorReason.OFFSET_BEYOND_LOG_END,
                            "cannot commit offset " + offset + " for " + name(topic, partition)
                                    + ": the log ends at offset " + latest)
                    .withPartition(topic, partition)
                    .with("offset", offset)
                    .with("latest_offset", latest);
        }
    }

    @SerialName("group-full")
    record GroupFull(String group, int limit) implements GroupError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.GROUP_FULL,
                            "group " + quote(group) + " has reached the limit of " + limit + " members")
                    .with("group", escape(group))
                    .with("limit", limit);
        }
    }

    /**
     * The coordinator cannot hold another group.
     *
     * @param limit the number of groups that the coordinator has
     */
    @SerialName("too-many-groups")
    record TooManyGroups(String group, int limit) implements GroupError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.TOO_MANY_GROUPS,
                            "cannot create group " + quote(group) + ": its coordinator has reached the limit of "
                                    + limit + " groups")
                    .with("group", escape(group))
                    .with("limit", limit);
        }
    }

    /** An open transaction has an offset for a requested partition. */
    @SerialName("unstable-offsets")
    record UnstableOffsets(String group) implements GroupError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAVAILABLE,
                            ErrorReason.UNSTABLE_OFFSETS,
                            "an open transaction has offsets for group " + quote(group) + "; retry when it has ended")
                    .with("group", escape(group))
                    .retry(RetryClass.AFTER_TRANSACTION);
        }
    }
}
