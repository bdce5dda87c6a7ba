package io.millrace.controller;

import akka.actor.typed.ActorRef;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.PartitionAllowance;
import io.millrace.controller.metadata.ListEdits;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;

/** Factories for commands that are not dry runs, and have no partition allowance or list edits. */
final class TestCommands {
    private TestCommands() {}

    static ControllerCommand.CreateTopic createTopic(
            String name,
            int partitions,
            int replicationFactor,
            List<List<Integer>> assignment,
            Map<String, String> settings,
            long timeoutMillis,
            ActorRef<ControllerReply> replyTo) {
        return new ControllerCommand.CreateTopic(
                name,
                partitions,
                replicationFactor,
                assignment,
                settings,
                PartitionAllowance.UNLIMITED,
                false,
                timeoutMillis,
                replyTo);
    }

    static ControllerCommand.AlterTopic alterTopic(
            String name,
            Map<String, String> settings,
            List<String> reset,
            int partitions,
            List<List<Integer>> assignment,
            long timeoutMillis,
            ActorRef<ControllerReply> replyTo) {
        return new ControllerCommand.AlterTopic(
                name,
                settings,
                reset,
                ListEdits.NONE,
                partitions,
                assignment,
                PartitionAllowance.UNLIMITED,
                false,
                timeoutMillis,
                replyTo);
    }

    static ControllerCommand.AlterBrokerSettings alterBrokerSettings(
            OptionalInt brokerId,
            Map<String, String> settings,
            List<String> reset,
            long timeoutMillis,
            ActorRef<ControllerReply> replyTo) {
        return new ControllerCommand.AlterBrokerSettings(brokerId, settings, reset, false, timeoutMillis, replyTo);
    }
}
