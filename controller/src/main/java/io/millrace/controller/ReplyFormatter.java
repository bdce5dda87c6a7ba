package io.millrace.controller;

import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.DecisionLog;
import io.millrace.controller.quorum.ProposalOutcome;

/**
 * Formats replies as short summaries for the log and for operators. It omits bulky data such as partition assignments.
 */
final class ReplyFormatter {
    private ReplyFormatter() {}

    static String format(ControllerReply reply) {
        return switch (reply) {
            case ControllerReply.TopicCreated created ->
                "created with id " + created.topic().id() + ", replication factor "
                        + created.topic().replicationFactor();
            case ControllerReply.TopicAltered altered ->
                "altered: partitions " + altered.topic().partitionCount() + ", settings "
                        + altered.topic().settings();
            case ControllerReply.TopicDeleted deleted -> "deleted, id " + deleted.topicId();
            case ControllerReply.BrokerRegistered registered -> "registered in cluster " + registered.clusterId();
            case ControllerReply.Changed changed -> "done, " + changed.count() + " changed";
            case ControllerReply.Plan plan -> DecisionLog.describe(plan.moves());
            case ControllerReply.LeadersPlanned planned -> planned.moves().size() + " leadership transfers planned";
            case ControllerReply.LeaderTransferred done ->
                done.topic() + "-" + done.partition() + " is led by broker " + done.brokerId();
            case ControllerReply.Description description -> description.phase() + " in epoch " + description.epoch();
            case ControllerReply.Unavailable unavailable -> "not executed: " + unavailable.problem();
            case ControllerReply.OutcomeUnknown _ -> "outcome unknown";
            case ControllerReply.NoSuchRequest _ -> "no such request is pending";
            case ControllerReply.Failed failed ->
                "rejected: " + failed.error().describe().message();
            case ControllerReply.WrongCluster wrong ->
                "rejected: this is cluster " + wrong.expected() + ", not " + wrong.actual();
            case ControllerReply.BrokerIdTaken taken ->
                "rejected: broker id " + taken.brokerId() + " is in use at " + taken.address();
        };
    }

    /** Formats the outcome of a proposal that was not applied. */
    static String format(ProposalOutcome outcome) {
        return switch (outcome) {
            case ProposalOutcome.NoLeader _ -> "the metadata group has no leader";
            case ProposalOutcome.Overloaded overloaded -> overloaded.limit() + " metadata changes are already pending";
            case ProposalOutcome.ReplicaFailed failed -> "the metadata replica has failed: " + failed.problem();
            case ProposalOutcome.OutcomeUnknown _ -> "the metadata group lost its leader; the outcome is unknown";
            default -> throw new IllegalStateException("Unhandled outcome: " + outcome);
        };
    }
}
