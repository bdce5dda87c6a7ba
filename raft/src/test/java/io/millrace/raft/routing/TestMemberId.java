package io.millrace.raft.routing;

/** The id of a member of a numbered data group. */
public record TestMemberId(long groupId, int brokerId) implements MemberId {
    @Override
    public String group() {
        return "group-" + groupId;
    }

    @Override
    public GroupKey groupKey() {
        return new GroupKey(groupId, 0);
    }

    @Override
    public String entityId() {
        return group() + "@" + brokerId;
    }

    @Override
    public MemberId on(int otherBrokerId) {
        return new TestMemberId(groupId, otherBrokerId);
    }

    @Override
    public boolean isMetadata() {
        return false;
    }
}
