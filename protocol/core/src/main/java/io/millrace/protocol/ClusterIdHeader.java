package io.millrace.protocol;

/**
 * The gRPC metadata entry that keeps a client from talking to the wrong cluster.
 *
 * <p>Every response carries the broker's cluster id in its headers. A client sends the first id that it sees with every
 * later request, and a broker of another cluster rejects the request with {@code INCONSISTENT_CLUSTER_ID}.
 */
public final class ClusterIdHeader {
    /** The metadata key. */
    public static final String NAME = "millrace-cluster-id";

    private ClusterIdHeader() {}

    /** The error message for a request that reached the wrong cluster. */
    public static String mismatch(String expected, String actual) {
        return "the request is for cluster " + expected + ", but the broker at this address belongs to cluster "
                + actual
                + "; check the bootstrap addresses, and millrace.client.advertised-host and advertised-port on the brokers";
    }
}
