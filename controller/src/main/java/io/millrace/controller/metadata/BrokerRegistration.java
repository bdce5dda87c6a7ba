package io.millrace.controller.metadata;

import java.util.Optional;

/**
 * A broker's registration.
 *
 * @param brokerId assigned by the operator and unique in the cluster
 * @param directoryId a random id created with the data directory, which distinguishes brokers that were given the same
 *     id
 * @param client the endpoint of the public API
 * @param http the endpoint of the HTTP management API
 * @param rack the broker's failure domain, if configured
 * @param capacity the configured relative capacity; a broker with capacity 2 gets twice as many replicas as one with
 *     capacity 1
 * @param featureLevels the levels that the broker supported when it last started
 */
public record BrokerRegistration(
        int brokerId,
        String directoryId,
        Endpoint client,
        Endpoint http,
        Optional<String> rack,
        double capacity,
        FeatureRange featureLevels) {
    public static final double DEFAULT_CAPACITY = 1;

    /** Creates a registration with the feature levels of this build. */
    public BrokerRegistration(
            int brokerId, String directoryId, Endpoint client, Endpoint http, Optional<String> rack, double capacity) {
        this(brokerId, directoryId, client, http, rack, capacity, FeatureRange.SUPPORTED);
    }

    /** Creates a registration with the default capacity. */
    public BrokerRegistration(int brokerId, String directoryId, Endpoint client, Endpoint http, Optional<String> rack) {
        this(brokerId, directoryId, client, http, rack, DEFAULT_CAPACITY);
    }

    /** Returns why the registration is invalid, or empty if it is valid. */
    public Optional<String> problem() {
        if (brokerId < 0) {
            return Optional.of("broker id must not be negative: " + brokerId);
        }
        if (directoryId.isBlank()) {
            return Optional.of("broker " + brokerId + " has no data directory id");
        }
        if (!client.isValid()) {
            return Optional.of("broker " + brokerId + " has an invalid client endpoint '" + client + "'");
        }
        if (!http.isValid()) {
            return Optional.of("broker " + brokerId + " has an invalid HTTP endpoint '" + http + "'");
        }
        if (!(capacity > 0 && capacity < Double.POSITIVE_INFINITY)) {
            return Optional.of("broker " + brokerId + " has capacity " + capacity + "; it must be a positive number");
        }
        return Optional.empty();
    }
}
