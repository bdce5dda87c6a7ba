package io.millrace.client.admin;

import io.millrace.client.common.HostPort;
import java.util.Optional;

/**
 * A broker and what it holds, as the broker that was asked knows it.
 *
 * @param client where it serves clients
 * @param alive whether the broker that was asked can reach it
 * @param draining whether its replicas are moved to others
 * @param rack what fails together with it, if its operator said so
 * @param replicas that it holds, or is to hold
 * @param leaders partitions that it leads
 * @param moving partitions that are under way to it or off it
 * @param votesOnMetadata whether it votes on the cluster's metadata, so that it cannot be unregistered
 * @param waitsFor why it does not get empty at the moment although it is drained, for people; empty if nothing is known to be in the way
 */
public record BrokerListing(
        int id,
        HostPort client,
        boolean alive,
        boolean draining,
        Optional<String> rack,
        int replicas,
        int leaders,
        int moving,
        boolean votesOnMetadata,
        String waitsFor) {
}
