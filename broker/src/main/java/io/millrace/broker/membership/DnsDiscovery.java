package io.millrace.broker.membership;

import akka.actor.ExtendedActorSystem;
import akka.discovery.Discovery;
import akka.discovery.Lookup;
import akka.discovery.ServiceDiscovery;
import io.millrace.broker.config.HostPort;
import scala.concurrent.Future;
import scala.concurrent.duration.FiniteDuration;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Akka's DNS discovery with IPv6 addresses in brackets. Cluster Bootstrap puts each host into a URI as it is, and fails
 * on the bare address of an AAAA record. Akka creates this class by the name that {@code AkkaOverlay} configures.
 */
public final class DnsDiscovery extends ServiceDiscovery {
    private final ExtendedActorSystem system;

    public DnsDiscovery(ExtendedActorSystem system) {
        this.system = system;
    }

    @Override
    public Future<Resolved> lookup(Lookup lookup, FiniteDuration timeout) {
        return Discovery.get(system)
                .loadServiceDiscovery("akka-dns")
                .lookup(lookup, timeout)
                .map(DnsDiscovery::withUriHosts, system.dispatcher());
    }

    private static Resolved withUriHosts(Resolved resolved) {
        var targets = resolved.getAddresses().stream()
                .map(target -> new ResolvedTarget(HostPort.uriHost(target.host()), target.port(), target.address()))
                .toList();
        return new Resolved(
                resolved.serviceName(), CollectionConverters.asScala(targets).toList());
    }
}
