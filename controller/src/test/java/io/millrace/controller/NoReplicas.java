package io.millrace.controller;

import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;

/** A router for which no broker is reachable. */
public enum NoReplicas implements PeerRouter {
    INSTANCE;

    @Override
    public boolean send(ReplicaId to, ReplicaMessage message) {
        return false;
    }

    @Override
    public boolean isReachable(int brokerId) {
        return false;
    }
}
