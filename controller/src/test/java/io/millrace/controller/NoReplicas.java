package io.millrace.controller;

import io.millrace.partition.replica.PeerRouter;
import io.millrace.partition.replica.ReplicaId;
import io.millrace.partition.replica.ReplicaMessage;

/** A router for which no broker is reachable. */
enum NoReplicas implements PeerRouter {
    INSTANCE;

    @Override
    public boolean tell(ReplicaId to, ReplicaMessage message) {
        return false;
    }

    @Override
    public boolean isReachable(int brokerId) {
        return false;
    }
}
