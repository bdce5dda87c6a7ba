package io.millrace.requests.inspection;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.MailboxSelector;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.errors.ClusterError;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.ConfiguredValue;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.storage.DiskReport;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.transport.PeerMessaging;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The exchange of disk figures and settings between brokers, so that any broker can show those of the others. Secret
 * values are hidden before they leave their broker. Thread-safe.
 */
public final class BrokerDetailsExchange {
    private static final String SERVICE = "broker-details";
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    /** The reporter blocks while the file system hangs. Further requests are then dropped, and time out. */
    private static final int QUEUED_REQUESTS_MAX = 256;

    @SerialName("broker-details.request")
    record Request(boolean withSettings, ActorRef<Details> replyTo) implements JacksonSerializable {}

    /** @param settings empty unless they were requested */
    @SerialName("broker-details.response")
    record Details(Disk disk, List<ConfiguredValue> settings) implements JacksonSerializable {}

    /** The fields of {@code DescribeBrokerDiskResponse}, in the format that brokers exchange. */
    record Disk(String directory, DiskSpace space, long totalBytes, long freeBytes, long reserveBytes) {}

    private final ActorSystem<?> system;
    private final int ownId;
    private final ActorRef<Request> reporter;

    /** Starts the actor that reports this broker's details, as a child of the context's actor. */
    public BrokerDetailsExchange(ActorContext<?> context, LiveSettings settings, DiskReport disk) {
        this.system = context.getSystem();
        this.ownId = settings.get().brokerId();
        Behavior<Request> behavior = Behaviors.receiveMessage(request -> {
            request.replyTo().tell(details(settings.get(), disk.state(), request.withSettings()));
            return Behaviors.same();
        });
        this.reporter = context.spawn(
                Behaviors.supervise(behavior).onFailure(SupervisorStrategy.restart()),
                SERVICE + "-reporter",
                MailboxSelector.bounded(QUEUED_REQUESTS_MAX).withNext(DispatcherSelector.blocking()));
        PeerMessaging.of(system).register(SERVICE, Request.class, reporter::tell);
    }

    private static Details details(BrokerSettings settings, DiskReport.State disk, boolean withSettings) {
        return new Details(
                new Disk(
                        settings.dataDir().toAbsolutePath().toString(),
                        disk.space(),
                        settings.dataDir().toFile().getTotalSpace(),
                        disk.freeBytes(),
                        settings.diskReserve().bytes()),
                withSettings ? ConfiguredValue.allOf(settings.akka()) : List.of());
    }

    /** Returns a broker's details. Fails with {@code BROKER_UNREACHABLE} if it does not respond within five seconds. */
    CompletionStage<Details> fetch(int broker, boolean withSettings) {
        PeerMessaging peers = PeerMessaging.of(system);
        ActorRef<Request> target =
                broker == ownId ? reporter : peers.<Request>refsTo(SERVICE).get(broker);
        if (target == null) {
            return CompletableFuture.failedFuture(new ClusterError.BrokerUnreachable(broker).asException());
        }
        return peers.<Request, Details>ask(target, replyTo -> new Request(withSettings, replyTo), TIMEOUT)
                .exceptionally(timedOut -> {
                    throw new ClusterError.BrokerUnreachable(broker).asException();
                });
    }
}
