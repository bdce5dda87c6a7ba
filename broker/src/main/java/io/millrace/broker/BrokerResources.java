package io.millrace.broker;

import io.millrace.api.health.Readiness;
import io.millrace.api.metrics.BrokerMetrics;
import io.millrace.broker.listener.http.ManagementBackend;
import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.cluster.BootstrapService;
import io.millrace.node.cluster.membership.RejoinPolicy;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.security.Authorizer;
import io.millrace.node.security.audit.AuditLog;
import io.millrace.node.security.authorization.AclAuthorizer;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.node.storage.DataDirectory;
import java.util.Optional;
import java.util.function.Supplier;

/** The objects that {@link Broker} creates before the actor system starts. It also closes those that need closing. */
record BrokerResources(
        BrokerSettings settings,
        DataDirectory dataDirectory,
        BrokerListeners connections,
        BootstrapService bootstrap,
        Readiness readiness,
        ManagementBackend management,
        BrokerMetrics metrics,
        AuditLog audit,
        MetadataView metadata,
        BrokerLiveness liveness,
        RejoinPolicy rejoinPolicy) {

    /** Returns the source of TLS engines, or empty if security is off. */
    Optional<BrokerTls> tls() {
        return connections.tls();
    }

    /** Returns an authorizer that applies the ACLs of this metadata if security is enabled. */
    Authorizer authorizer(Supplier<ClusterMetadata> metadata) {
        return settings.security().enabled()
                ? new AclAuthorizer(
                        settings.security().superUsers(), () -> metadata.get().security())
                : Authorizer.ALLOW_ALL;
    }

    /** Returns the cluster id. It is empty only before the broker has joined, when it exchanges nothing with peers. */
    String clusterId() {
        return dataDirectory.clusterId().orElse("");
    }
}
