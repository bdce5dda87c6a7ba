package io.millrace.node.routing;

import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.errors.ApiException;
import io.millrace.partition.replica.api.PartitionReply;
import java.util.function.Function;

/** A router for tests, which responds with the result of a function, or fails with its ApiException. */
public final class StubRouter {
    private StubRouter() {}

    public static Behavior<RequestRouter.Command> create(Function<PartitionRequest, PartitionReply.Result> partition) {
        return Behaviors.receiveMessage(command -> {
            PartitionCall call = ((RequestRouter.Route) command).call();
            try {
                call.succeed(partition.apply(call.request()));
            } catch (ApiException e) {
                call.fail(e.error());
            }
            return Behaviors.same();
        });
    }
}
