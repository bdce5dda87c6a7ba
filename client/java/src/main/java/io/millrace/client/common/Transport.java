package io.millrace.client.common;

/**
 * The protocol that carries produce and fetch requests. Both protocols use the broker's client port. All other requests
 * always use gRPC.
 */
public enum Transport {
    /**
     * The native protocol, with a fallback to gRPC for an address that does not understand it, such as an HTTP/2 proxy.
     * The client logs the fallback at INFO, once per broker.
     */
    AUTO,
    /** gRPC streams. They pass through HTTP/2 proxies, but use more CPU time than the native protocol. */
    GRPC,
    /**
     * The native protocol only. Requests to an address that responds in another protocol fail with
     * {@link ErrorCode#PROTOCOL_MISMATCH}.
     */
    NATIVE
}
