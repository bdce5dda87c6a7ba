package io.millrace.coordinator.transfer;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.AclDecision;
import io.millrace.node.security.Authorizer;
import io.millrace.node.security.RunAs;
import io.millrace.node.security.Session;
import io.millrace.node.security.quota.Quotas;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import java.net.InetSocketAddress;
import java.util.Optional;
import java.util.function.Supplier;

/** The rights and quotas of the principals for which coordinators read and write records. Thread-safe. */
public record BackgroundAccess(Authorizer authorizer, Supplier<ClusterMetadata> metadata, Quotas quotas) {
    /** Returns the owner whose share the work uses. The current super users are exempt, whatever was stored. */
    public Owner payer(RunAs runAs) {
        return new Owner(runAs.owner().principal(), authorizer.isSuperUser(runAs.principal()));
    }

    private AclDecision decide(RunAs runAs, Operation operation, Resource resource) {
        return authorizer.decide(
                runAs.principal(), InetSocketAddress.createUnresolved(runAs.host(), 0), operation, resource);
    }

    /** Returns why the identity may not perform an operation on a topic now, or empty if it may. */
    public Optional<String> denial(RunAs runAs, Operation operation, String topic) {
        return denial(runAs, operation, Resource.topic(topic), "topic " + topic);
    }

    /** Like {@link #denial}, for an operation on a group. */
    public Optional<String> denialOnGroup(RunAs runAs, Operation operation, String group) {
        return denial(runAs, operation, Resource.group(group), "group " + group);
    }

    private Optional<String> denial(RunAs runAs, Operation operation, Resource resource, String description) {
        Principal principal = runAs.principal();
        if (!runAs.certificate().isEmpty()
                && CertificateId.ofText(runAs.certificate())
                        .isIn(metadata.get().security().revoked())) {
            return Optional.of(principal + " has used a certificate that is now revoked");
        } else if (authorizer.isSuperUser(principal)) {
            return Optional.empty();
        } else if (Session.needsStoredUser(runAs.mechanism())
                && metadata.get().security().user(principal.name()).isEmpty()) {
            return Optional.of(principal + " does not exist"); // its ACL rules may remain
        }
        AclDecision decision = decide(runAs, operation, resource);
        String denied =
                decision.deniedSource().map(source -> "topic " + source.name()).orElse(description);
        return decision.allowed()
                ? Optional.empty()
                : Optional.of(principal + " lacks " + operation + " on " + denied
                        + (runAs.host().isEmpty() ? "" : " from host " + runAs.host()));
    }
}
