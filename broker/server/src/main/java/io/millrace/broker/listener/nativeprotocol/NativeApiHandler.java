package io.millrace.broker.listener.nativeprotocol;

import io.millrace.node.error.ApiError;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.protocol.v1.Error;
import io.millrace.requests.Apis;
import io.millrace.requests.fetch.ReadContext;
import io.millrace.requests.produce.WriteContext;
import io.millrace.requests.request.RequestContext;
import java.util.Optional;

/** The adapter from the native protocol to the broker's API. */
final class NativeApiHandler implements NativeService {
    private final Apis apis;
    private final int requestBytesMax;

    NativeApiHandler(Apis apis, int requestBytesMax) {
        this.apis = apis;
        this.requestBytesMax = requestBytesMax;
    }

    @Override
    public Authenticator authenticator() {
        return apis.authenticator();
    }

    @Override
    public NativeSession<?> openProduceStream(RequestContext caller) {
        WriteContext writes = apis.produce().open(caller);
        return NativeSession.produce(
                requestBytesMax, request -> apis.produce().produceOne(request, writes), writes::close);
    }

    @Override
    public NativeSession<?> openFetchStream(RequestContext caller) {
        ReadContext reads = apis.fetch().open(caller, /* zeroCopy= */ true);
        return NativeSession.fetch(request -> apis.fetch().fetchOne(request, reads), reads::close);
    }

    @Override
    public Optional<String> clusterId() {
        return apis.clusterId().get();
    }

    @Override
    public Error report(ApiError error) {
        return apis.errors().toApiError(error.asException()).toProto();
    }
}
