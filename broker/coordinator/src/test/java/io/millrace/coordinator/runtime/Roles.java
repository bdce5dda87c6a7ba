package io.millrace.coordinator.runtime;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.protocol.standby.ClusterRole;

/** Otherwise empty metadata with a cluster role. */
public final class Roles {
    public static final long VERSION = 7;

    private Roles() {}

    public static ClusterMetadata of(ClusterRole.Kind kind, long epoch) {
        ClusterMetadata empty = ClusterMetadata.EMPTY;
        var role = new ClusterRole(kind, epoch, VERSION, new ClusterRole.Peer("other", "other:1"), 0, "test");
        return new ClusterMetadata(
                empty.clusterId(),
                0,
                empty.controllerId(),
                empty.brokers(),
                empty.draining(),
                empty.topics(),
                empty.brokerSettings(),
                false,
                empty.quorum(),
                empty.security(),
                empty.featureLevel(),
                empty.members(),
                role,
                0);
    }
}
