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
        if (reply instanceof ControllerReply.TopicCreated created) {
            return "created with id " + created.topic().id() + ", replication factor "
                    + created.topic().replicationFactor();
        } else if (reply instanceof ControllerReply.TopicAltered altered) {
            return "altered: partitions " + altered.topic().partitionCount() + ", settings "
                    + altered.topic().settings();
        } else if (reply instanceof ControllerReply.TopicDeleted deleted) {
            return "deleted, id " + deleted.topicId();
        } else if (reply instanceof ControllerReply.BrokerRegistered registered) {
            return "registered in cluster " + registered.clusterId();
        } else if (reply instanceof ControllerReply.Changed changed) {
            return "done, " + changed.count() + " changed";
        } else if (reply instanceof ControllerReply.Plan plan) {
            return DecisionLog.describe(plan.moves());
        } else if (reply instanceof ControllerReply.LeadersPlanned planned) {
            return planned.moves().size() + " leadership transfers planned";
        } else if (reply instanceof ControllerReply.LeaderTransferred done) {
            return done.topic() + "-" + done.partition() + " is led by broker " + done.brokerId();
        } else if (reply instanceof ControllerReply.Description description) {
            return description.phase() + " in epoch " + description.epoch();
        } else if (reply instanceof ControllerReply.Unavailable unavailable) {
            return "not executed: " + unavailable.problem();
        } else if (reply instanceof ControllerReply.OutcomeUnknown) {
            return "outcome unknown";
        } else if (reply instanceof ControllerReply.NoSuchRequest) {
            return "no such request is pending";
        } else if (reply instanceof ControllerReply.Failed failed) {
            return "rejected: " + failed.error().describe().message();
        } else if (reply instanceof ControllerReply.WrongCluster wrong) {
            return "rejected: this is cluster " + wrong.expected() + ", not " + wrong.actual();
        } else if (reply instanceof ControllerReply.BrokerIdTaken taken) {
            return "rejected: broker id " + taken.brokerId() + " is in use at " + taken.address();
        }
        throw new IllegalStateException("Unhandled reply: " + reply);
    }

    /** Formats the outcome of a proposal that was not applied. */
    static String format(ProposalOutcome outcome) {
        if (outcome instanceof ProposalOutcome.NoLeader) {
            return "the metadata group has no leader";
        } else if (outcome instanceof ProposalOutcome.Overloaded overloaded) {
            return overloaded.limit() + " metadata changes are already pending";
        } else if (outcome instanceof ProposalOutcome.ReplicaFailed failed) {
            return "the metadata replica has failed: " + failed.problem();
        } else if (outcome instanceof ProposalOutcome.OutcomeUnknown) {
            return "the metadata group lost its leader; the outcome is unknown";
        }
        throw new IllegalStateException("Unhandled outcome: " + outcome);
    }
}
