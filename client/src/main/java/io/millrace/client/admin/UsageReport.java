package io.millrace.client.admin;

import io.millrace.protocol.security.Principal;
import java.util.List;
import java.util.OptionalLong;

/**
 * What principals use of the disks and of the capacities that they share, as one broker reports it. Immutable.
 *
 * @param brokerId the broker that has responded
 * @param owners at most 1,000 principals, those with the most stored bytes first
 */
public record UsageReport(int brokerId, List<Owner> owners) {
    /**
     * Creates a report from a copy of the list.
     *
     * @param brokerId the broker that has responded
     * @param owners the principals
     */
    public UsageReport {
        owners = List.copyOf(owners);
    }

    /**
     * What one principal uses. Immutable.
     *
     * @param principal the owner
     * @param storedBytes the disk space of its topics in the whole cluster, with all replicas and pending scheduled
     *     messages; it can be a few seconds old
     * @param storageQuotaBytes the limit on that space; empty if there is none
     * @param capacities the capacities of the responding broker in which it is among the 100 largest owners
     */
    public record Owner(Principal principal, long storedBytes, OptionalLong storageQuotaBytes, List<Share> capacities) {
        /**
         * Creates an entry from a copy of the list.
         *
         * @param principal the owner
         * @param storedBytes the disk space of its topics in the whole cluster
         * @param storageQuotaBytes the limit on that space
         * @param capacities its parts of the capacities
         */
        public Owner {
            capacities = List.copyOf(capacities);
        }
    }

    /**
     * A principal's part of a capacity. Immutable.
     *
     * @param name the name of the capacity, as in {@code docs/reference/limits.md}
     * @param used the amount that the principal holds
     * @param fairShare the most that it may hold now
     */
    public record Share(String name, long used, long fairShare) {}
}
