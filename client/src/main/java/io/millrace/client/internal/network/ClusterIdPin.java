package io.millrace.client.internal.network;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.ClusterIdHeader;
import io.millrace.protocol.standby.ClusterRole;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The client's side of {@link ClusterIdHeader}: pins the first cluster id that it sees, and sends it with every gRPC
 * call. Thread-safe.
 */
public final class ClusterIdPin implements ClientInterceptor {
    private static final Metadata.Key<String> HEADER =
            Metadata.Key.of(ClusterIdHeader.NAME, Metadata.ASCII_STRING_MARSHALLER);

    private static final Metadata.Key<String> ROLE_VERSION =
            Metadata.Key.of(ClusterRole.VERSION_HEADER, Metadata.ASCII_STRING_MARSHALLER);

    /** Empty until a broker has responded. */
    private final AtomicReference<String> pinned;

    private final long roleVersion;

    /** Creates a pin for the given cluster id or, if that is empty, for the first cluster that responds. */
    public ClusterIdPin(String expected) {
        this(expected, 0);
    }

    /** Creates a pin whose gRPC calls also name a version of the cluster's role, unless that is 0. */
    public ClusterIdPin(String expected, long roleVersion) {
        this.roleVersion = roleVersion;
        this.pinned = new AtomicReference<>(expected);
    }

    /** Returns the version of the cluster's role that a standby's copier holds, or 0. */
    public long roleVersion() {
        return roleVersion;
    }

    /** Returns the pinned id, or an empty string if no broker has responded yet. */
    private String clusterId() {
        return Objects.requireNonNull(pinned.get());
    }

    /**
     * Pins the id that a broker has reported, unless an id is already pinned.
     *
     * @param actual the broker's cluster id, or an empty string if it has none
     * @return the error if the broker belongs to another cluster, and otherwise null
     */
    private @Nullable MillraceException pinOrVerify(String actual) {
        pinned.updateAndGet(id -> "".equals(id) ? actual : id);
        String expected = clusterId();
        if (actual.isEmpty() || expected.equals(actual)) {
            return null;
        }
        // The other cluster may have applied the request, so the outcome is unknown.
        return new MillraceException(
                ErrorCode.INCONSISTENT_CLUSTER_ID,
                ClusterIdHeader.mismatch(expected, actual),
                Map.of("expected_cluster_id", expected, "cluster_id", actual),
                true,
                null,
                null);
    }

    @Override
    public <ReqT, RespT> ClientCall<ReqT, RespT> interceptCall(
            MethodDescriptor<ReqT, RespT> method, CallOptions options, Channel next) {
        return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
            @Override
            public void start(Listener<RespT> listener, Metadata headers) {
                if (roleVersion != 0) {
                    headers.put(ROLE_VERSION, Long.toString(roleVersion));
                }
                String id = clusterId();
                if (id.isEmpty()) {
                    super.start(new PinningListener<>(listener, delegate()), headers);
                } else {
                    headers.put(HEADER, id);
                    super.start(listener, headers);
                }
            }
        };
    }

    /**
     * The listener of a call that started before an id was pinned. Two such calls can reach different clusters. The
     * later response is then discarded, so that the client never learns another cluster's brokers.
     */
    private final class PinningListener<RespT> extends SimpleForwardingClientCallListener<RespT> {
        private final ClientCall<?, RespT> call;
        private @Nullable MillraceException mismatch;

        PinningListener(ClientCall.Listener<RespT> listener, ClientCall<?, RespT> call) {
            super(listener);
            this.call = call;
        }

        @Override
        public void onHeaders(Metadata headers) {
            check(headers);
            if (mismatch == null) {
                super.onHeaders(headers);
            } else {
                call.cancel("the broker belongs to another cluster", null);
            }
        }

        @Override
        public void onMessage(RespT message) {
            if (mismatch == null) {
                super.onMessage(message);
            }
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            check(trailers); // an error can come without headers
            if (mismatch == null) {
                super.onClose(status, trailers);
            } else {
                super.onClose(Status.FAILED_PRECONDITION.withCause(mismatch), new Metadata());
            }
        }

        private void check(Metadata metadata) {
            String actual = metadata.get(HEADER);
            if (actual != null && mismatch == null) {
                mismatch = pinOrVerify(actual);
            }
        }
    }
}
