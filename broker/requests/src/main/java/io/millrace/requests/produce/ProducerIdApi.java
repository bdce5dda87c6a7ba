package io.millrace.requests.produce;

import io.millrace.node.cluster.controller.ProducerIdManager;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.InitProducerRequest;
import io.millrace.protocol.v1.InitProducerResponse;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.concurrent.CompletionStage;

/** The allocation of ids for idempotent producers. */
public final class ProducerIdApi {
    private final AccessControl access;
    private final TopicLookup topics;
    private final ProducerIdManager producerIds;

    public ProducerIdApi(AccessControl access, TopicLookup topics, ProducerIdManager producerIds) {
        this.access = access;
        this.topics = topics;
        this.producerIds = producerIds;
    }

    /**
     * Returns a new producer id for idempotent writes. Requires {@code IDEMPOTENT_WRITE} on the cluster, which
     * {@code WRITE} on any topic implies. Fails with {@code CONTROLLER_UNAVAILABLE} if this broker has no ids left and
     * cannot allocate more.
     */
    public CompletionStage<InitProducerResponse> initProducer(InitProducerRequest request, RequestContext context) {
        access.require(context, Operation.IDEMPOTENT_WRITE, Resource.CLUSTER);
        topics.metadata(); // throws if this broker is not ready
        return producerIds
                .next()
                .thenApply(id ->
                        InitProducerResponse.newBuilder().setProducerId(id).build());
    }
}
