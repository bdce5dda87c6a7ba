package io.millrace.node.cluster.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.AskPattern;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.ClusterError;
import io.millrace.errors.RequestError;
import java.time.Duration;
import java.util.OptionalInt;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** A client that sends leadership transfer and leader rebalance requests to the active controller. */
public final class LeaderTransferClient {
    private final ActorSystem<?> system;
    private final ActorRef<ControllerCommand> controller;

    public LeaderTransferClient(ActorSystem<?> system, ActorRef<ControllerCommand> controller) {
        this.system = system;
        this.controller = controller;
    }

    /**
     * Transfers a partition's leadership. Completes when the given broker is the leader, or fails with an
     * {@link ApiException}.
     */
    public CompletionStage<Void> transfer(String topic, int partition, int broker, Duration timeout) {
        return ask(
                        replyTo -> new ControllerCommand.TransferLeader(topic, partition, broker, replyTo),
                        timeout,
                        new RequestError.OutcomeUnknown(
                                topic, OptionalInt.of(partition), "the controller did not respond in time"))
                .thenAccept(reply -> ControllerClient.expect(ControllerReply.LeaderTransferred.class, topic, reply));
    }

    /**
     * Rebalances the leaders. Returns the transfers that were started, or would be in a dry run, or fails with an
     * {@link ApiException}.
     */
    public CompletionStage<ControllerReply.LeadersPlanned> rebalance(boolean dryRun, Duration timeout) {
        return ask(
                        replyTo -> new ControllerCommand.RebalanceLeaders(dryRun, replyTo),
                        timeout,
                        new ClusterError.ControllerUnavailable("the controller is not responding"))
                .thenApply(reply -> ControllerClient.expect(
                        ControllerReply.LeadersPlanned.class, ControllerClient.NO_TOPIC, reply));
    }

    private CompletionStage<ControllerReply> ask(
            Function<ActorRef<ControllerReply>, ControllerCommand> request, Duration timeout, ApiError timeoutError) {
        return AskPattern.<ControllerCommand, ControllerReply>ask(
                        controller, request::apply, timeout, system.scheduler())
                .handle((reply, thrown) -> {
                    if (thrown != null) {
                        throw timeoutError.asException();
                    }
                    return reply;
                });
    }
}
