package io.millrace.broker.listener.kafka;

import com.google.common.base.Suppliers;
import io.millrace.broker.listener.kafka.admin.AdminHandlers;
import io.millrace.broker.listener.kafka.group.ConsumerGroupHandlers;
import io.millrace.broker.listener.kafka.group.GroupHandlers;
import io.millrace.broker.listener.kafka.records.RecordHandlers;
import io.millrace.broker.listener.kafka.request.ConnectionResources;
import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.broker.listener.kafka.share.ShareHandlers;
import io.millrace.broker.listener.kafka.transaction.TransactionHandlers;
import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.ClientProtocol;
import io.millrace.broker.listener.net.FrameQueue;
import io.millrace.broker.listener.net.OpenConnections;
import io.millrace.node.config.LiveSettings;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.requests.Apis;
import io.millrace.requests.metrics.ClientPortMeters;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelPipeline;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The Kafka protocol on the client port. Thread-safe. */
public final class KafkaProtocol implements ClientProtocol {
    /** Above Kafka's own limit of 100 MiB, and below the first four bytes of TLS and of every text protocol. */
    private static final int FIRST_FRAME_BYTES_MAX = 1 << 27;

    /** A connection stops reading at this fraction of the limit at which the API would reject its writes. */
    private static final int CONNECTION_BYTES_DIVISOR = 3;

    /** The approximate heap size of a {@link KafkaConnection}, without its contexts for reads and writes. */
    private static final int CONNECTION_BYTES = 3 << 10;

    /** Created for the first connection, because it loads several hundred classes. */
    private final Supplier<KafkaService> service;

    private final Supplier<CompletionStage<Void>> drainShares;
    private final OpenConnections connections = new OpenConnections();

    /** Creates the protocol. The queues' executor parses the requests and runs their handlers. */
    public KafkaProtocol(Apis apis, LiveSettings live, FrameQueue.Shared queues, ClientPortMeters meters) {
        ShareHandlers shares = new ShareHandlers(apis);
        this.drainShares = shares::drain;
        this.service = Suppliers.memoize(() -> new KafkaService(
                handlers(apis, live, shares),
                new VersionNegotiation.Identity(apis.clusterId(), live.startup().brokerId()),
                apis.authenticator(),
                apis.quotas(),
                apis.errors(),
                new ConnectionResources.Factory(apis.produce()::openPrepaid, apis.fetch()::open, apis.responseMemory()),
                key -> meters.kafkaApi(key.name),
                queues,
                live.get().clientListener().inFlightRequestsMax(),
                live.get().clientListener().kafkaReceiveBufferBytes(),
                live.get().clientListener().connectionBytesMax() / CONNECTION_BYTES_DIVISOR,
                Math.min(live.get().requestBytesMax(), RecordLimits.ORDINARY_REQUEST_BYTES_MAX),
                live.get().kafkaProduceBytesMax()));
        meters.kafkaApi("ApiVersions"); // The other series appear with their first request.
    }

    KafkaProtocol(KafkaService service) {
        this.service = () -> service;
        this.drainShares = () -> CompletableFuture.completedFuture(null);
    }

    private static KafkaHandlers handlers(Apis apis, LiveSettings live, ShareHandlers shares) {
        KafkaHandlers handlers = new KafkaHandlers();
        RecordHandlers.register(handlers, apis);
        AdminHandlers.register(handlers, apis, live);
        ConsumerGroupHandlers.register(handlers, apis);
        GroupHandlers.register(handlers, apis);
        TransactionHandlers.register(handlers, apis);
        shares.register(handlers);
        return handlers;
    }

    @Override
    public String name() {
        return "kafka";
    }

    @Override
    public int connectionBytes() {
        return CONNECTION_BYTES;
    }

    /** A Kafka connection starts with the size of its first request. */
    @Override
    public boolean matches(ByteBuf firstFourBytes) {
        int size = firstFourBytes.getInt(firstFourBytes.readerIndex());
        return size >= KafkaConnection.HEADER_BYTES_MIN && size <= FIRST_FRAME_BYTES_MAX;
    }

    @Override
    public void install(ChannelPipeline pipeline, ClientConnection connection) {
        var handler = new KafkaConnection(pipeline.channel(), connection, service.get());
        pipeline.addLast(handler.decoder(), handler);
        connections.add(pipeline.channel(), handler::stop);
    }

    /** Returns a stage that completes when {@link #drain} no longer waits for share consumers. */
    public CompletionStage<Void> awaitAcknowledgements() {
        return drainShares.get();
    }

    @Override
    public CompletionStage<Void> drain() {
        return awaitAcknowledgements().thenCompose(_ -> connections.drain());
    }
}
