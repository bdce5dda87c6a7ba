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
        switch (reply) {
            case ControllerReply.TopicCreated created -> {
                return "created with id " + created.topic().id() + ", replication factor "
                        + created.topic().replicationFactor();
            }
            case ControllerReply.TopicAltered altered -> {
                return "altered: partitions " + altered.topic().partitionCount() + ", settings "
                        + altered.topic().settings();
            }
            case ControllerReply.TopicDeleted deleted -> {
                return "deleted, id " + deleted.topicId();
            }
            case ControllerReply.BrokerRegistered registered -> {
                return "registered in cluster " + registered.clusterId();
            }
            case ControllerReply.Changed changed -> {
                return "done, " + changed.count() + " changed";
            }
            case ControllerReply.Plan plan -> {
                return DecisionLog.describe(plan.moves());
            }
            case ControllerReply.LeadersPlanned planned -> {
                return planned.moves().size() + " leadership transfers planned";
            }
            case ControllerReply.LeaderTransferred done -> {
                return done.topic() + "-" + done.partition() + " is led by broker " + done.brokerId();
            }
            case ControllerReply.Description description -> {
                return description.phase() + " in epoch " + description.epoch();
            }
            case ControllerReply.Unavailable unavailable -> {
                return "not executed: " + unavailable.problem();
            }
            case ControllerReply.OutcomeUnknown _ -> {
                return "outcome unknown";
            }
            case ControllerReply.NoSuchRequest _ -> {
                return "no such request is pending";
            }
            case ControllerReply.Failed failed -> {
                return "rejected: " + failed.error().describe().message();
            }
            case ControllerReply.WrongCluster wrong -> {
                return "rejected: this is cluster " + wrong.expected() + ", not " + wrong.actual();
            }
            case ControllerReply.BrokerIdTaken taken -> {
                return "rejected: broker id " + taken.brokerId() + " is in use at " + taken.address();
            }
        }
    }

    /** Formats the outcome of a proposal that was not applied. */
    static String format(ProposalOutcome outcome) {
        switch (outcome) {
            case ProposalOutcome.NoLeader _ -> {
                return "the metadata group has no leader";
            }
            case ProposalOutcome.Overloaded overloaded -> {
                return overloaded.limit() + " metadata changes are already pending";
            }
            case ProposalOutcome.ReplicaFailed failed -> {
                return "the metadata replica has failed: " + failed.problem();
            }
            case ProposalOutcome.OutcomeUnknown _ -> {
                return "the metadata group lost its leader; the outcome is unknown";
            }
            default -> throw new IllegalStateException("Unhandled outcome: " + outcome);
        }
    }
}
