package io.millrace.client.admin;

import io.millrace.client.common.HostPort;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A broker and its replica counts, as seen by the responding broker. Immutable.
 *
 * @param id the id of the broker
 * @param address its address on the listener that this client uses; null if it lacks that listener
 * @param alive whether the responding broker can reach it
 * @param draining whether its replicas are being reassigned to other brokers
 * @param rack its rack (failure domain); empty if none is configured
 * @param replicas the number of replicas that it hosts or is about to host
 * @param leaders the number of partitions that it leads
 * @param reassigning the number of partitions that are being reassigned to it or away from it
 * @param metadataVoter whether it is a voter in the metadata quorum; a voter cannot be unregistered
 * @param blockedReason a human-readable reason why its drain is not progressing; empty if no obstacle is known
 * @param declaredLost whether its data was declared lost, and it has not registered since
 */
public record BrokerListing(
        int id,
        @Nullable HostPort address,
        boolean alive,
        boolean draining,
        Optional<String> rack,
        int replicas,
        int leaders,
        int reassigning,
        boolean metadataVoter,
        String blockedReason,
        boolean declaredLost) {}
