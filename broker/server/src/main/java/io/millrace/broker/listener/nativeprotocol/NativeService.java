package io.millrace.broker.listener.nativeprotocol;

import io.millrace.node.error.ApiError;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.protocol.v1.Error;
import io.millrace.requests.request.RequestContext;
import java.util.Optional;

/** The operations behind the native protocol. Thread-safe. The methods run on an event loop, so they must not block. */
interface NativeService {
    Authenticator authenticator();

    NativeSession<?> openProduceStream(RequestContext caller);

    NativeSession<?> openFetchStream(RequestContext caller);

    /** Returns the cluster id, which is empty until this broker has found its cluster. */
    Optional<String> clusterId();

    /** Converts an error to its message for the client, and counts it. */
    Error report(ApiError error);
}
