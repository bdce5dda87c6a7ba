package io.millrace.broker.listener.kafka;

import io.millrace.broker.listener.kafka.request.ClientSoftware;
import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.shaded.kafka.common.message.ApiVersionsRequestData;
import io.millrace.shaded.kafka.common.message.ApiVersionsResponseData;
import io.millrace.shaded.kafka.common.message.ApiVersionsResponseData.ApiVersion;
import io.millrace.shaded.kafka.common.message.ApiVersionsResponseData.FinalizedFeatureKey;
import io.millrace.shaded.kafka.common.message.ApiVersionsResponseData.SupportedFeatureKey;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.requests.ApiVersionsRequest;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** The ApiVersions API, and the responses to versions that Kafka's message classes cannot parse. */
final class VersionNegotiation {
    private static final short API_VERSIONS_MAX = 5;
    private static final int SOFTWARE_NAME_LENGTH_MAX = 100;

    /**
     * The features, at the levels of Kafka 4.4. Tools derive Kafka's version from {@code metadata.version}. Java clients
     * use the transaction protocol of KIP-890 only at level 2. The CLI's {@code PeerClients} recognizes a Millrace
     * because it supports no lower level of that feature.
     */
    private static final SortedMap<String, Short> FEATURES = new TreeMap<>(Map.of(
            "metadata.version",
            (short) 33,
            "transaction.version",
            (short) 2,
            "group.version",
            (short) 1,
            "share.version",
            (short) 2));

    /** Increase it with every change of {@link #FEATURES}, so that clients notice the change. */
    private static final long FEATURES_EPOCH = 1;

    /** This broker. The cluster id is empty until it has joined. */
    record Identity(Supplier<Optional<String>> clusterId, int brokerId) {}

    private VersionNegotiation() {}

    /** Adds ApiVersions to the first table. It advertises the APIs of both tables. */
    static void register(KafkaHandlers ofConnection, KafkaHandlers shared, Identity self) {
        ofConnection.add(ApiKeys.API_VERSIONS, 0, API_VERSIONS_MAX, ApiVersionsRequestData.class, (data, request) -> {
            Errors error = check(data, request.version(), self);
            if (error != Errors.NONE) {
                return CompletableFuture.completedFuture(new ApiVersionsResponseData().setErrorCode(error.code()));
            }
            if (data.clientSoftwareName().length() <= SOFTWARE_NAME_LENGTH_MAX) {
                request.connectionState().put(new ClientSoftware(data.clientSoftwareName()));
            }
            ApiVersionsResponseData response = features();
            for (KafkaHandlers handlers : List.of(shared, ofConnection)) {
                handlers.entries().forEach(entry -> response.apiKeys().add(advertised(entry)));
            }
            return CompletableFuture.completedFuture(response);
        });
    }

    /** A client that has reached another cluster or broker than it expects must bootstrap again (KIP-1242). */
    private static Errors check(ApiVersionsRequestData data, short version, Identity self) {
        if (!new ApiVersionsRequest(data, version).isValid()) {
            return Errors.INVALID_REQUEST;
        }
        boolean isMisrouted = data.clusterId() != null
                && (data.nodeId() != self.brokerId()
                        || !self.clusterId().get().map(data.clusterId()::equals).orElse(true));
        return isMisrouted ? Errors.REBOOTSTRAP_REQUIRED : Errors.NONE;
    }

    /** Returns a response with the features (KIP-584), which never change. Versions 0 to 2 omit them. */
    private static ApiVersionsResponseData features() {
        ApiVersionsResponseData response = new ApiVersionsResponseData().setFinalizedFeaturesEpoch(FEATURES_EPOCH);
        FEATURES.forEach((name, level) -> {
            response.supportedFeatures()
                    .add(new SupportedFeatureKey()
                            .setName(name)
                            .setMinVersion(level)
                            .setMaxVersion(level));
            response.finalizedFeatures()
                    .add(new FinalizedFeatureKey()
                            .setName(name)
                            .setMinVersionLevel(level)
                            .setMaxVersionLevel(level));
        });
        return response;
    }

    /** Older versions of librdkafka do not compress unless Produce is advertised from version 0 (KAFKA-18659). */
    private static ApiVersion advertised(KafkaHandlers.Entry entry) {
        return new ApiVersion()
                .setApiKey(entry.key().id)
                .setMinVersion(entry.key() == ApiKeys.PRODUCE ? 0 : entry.minVersion())
                .setMaxVersion(entry.maxVersion());
    }

    /** Returns a version 0 response with the range that the client can retry with (KIP-511). */
    static ResponseEncoder.Encoded rejectApiVersions(int correlationId, KafkaHandlers.Entry apiVersions) {
        ApiVersionsResponseData response =
                new ApiVersionsResponseData().setErrorCode(Errors.UNSUPPORTED_VERSION.code());
        response.apiKeys().add(advertised(apiVersions));
        return ResponseEncoder.encode(correlationId, response, (short) 0);
    }

    /**
     * Returns UNSUPPORTED_VERSION for each partition of a produce request of version 0 to 2.
     *
     * @param body positioned after the request header
     * @throws RuntimeException if the request is malformed, or has acks=0 and so cannot have a response
     */
    static ResponseEncoder.Encoded rejectOldProduce(int correlationId, short version, RequestReader body) {
        if (body.readShort() == 0) {
            throw new IllegalArgumentException("the oldest supported version is 3");
        }
        body.readInt(); // the timeout
        ByteBuf out = Unpooled.buffer().writeInt(correlationId);
        int topics = body.readInt();
        out.writeInt(topics);
        for (int topic = 0; topic < topics; topic++) {
            ByteBuffer name = body.readByteBuffer(body.readShort());
            int partitions = body.readInt();
            out.writeShort(name.remaining()).writeBytes(name).writeInt(partitions);
            for (int partition = 0; partition < partitions; partition++) {
                out.writeInt(body.readInt())
                        .writeShort(Errors.UNSUPPORTED_VERSION.code())
                        .writeLong(-1);
                body.readRecords(body.readInt());
                if (version >= 2) {
                    out.writeLong(-1); // the log append time
                }
            }
        }
        if (version >= 1) {
            out.writeInt(0); // the throttle time
        }
        return ResponseEncoder.Encoded.of(ByteBuffer.wrap(ByteBufUtil.getBytes(out)));
    }
}
