package io.millrace.controller.api;

import io.millrace.controller.placement.PlannedReassignment;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The controller's recent decisions, kept for operators. */
public final class DecisionLog {
    private static final int LISTED_REASSIGNMENTS_MAX = 20;

    private final int capacity;
    private final Deque<ControllerReply.Decision> latestFirst = new ArrayDeque<>();

    public DecisionLog(int capacity) {
        this.capacity = capacity;
    }

    public void add(ControllerReply.Decision decision) {
        if (latestFirst.size() == capacity) {
            latestFirst.removeLast();
        }
        latestFirst.addFirst(decision);
    }

    public List<ControllerReply.Decision> latestFirst() {
        return List.copyOf(latestFirst);
    }

    /** Returns a short description of a request. */
    public static String describe(ControllerCommand.Request request) {
        if (request instanceof ControllerCommand.OnBehalfOf client) {
            return describe(client.request());
        }
        if (request instanceof ControllerCommand.CreateTopic create) {
            return (create.dryRun() ? "dry run: " : "") + "create topic " + create.name() + ", partitions "
                    + create.partitions() + ", replication factor " + create.replicationFactor()
                    + (create.assignment().isEmpty() ? "" : ", manual assignment");
        }
        if (request instanceof ControllerCommand.AlterTopic alter) {
            return (alter.dryRun() ? "dry run: " : "") + "alter topic " + alter.name()
                    + (alter.settings().isEmpty() ? "" : ", " + new TreeMap<>(alter.settings()))
                    + (alter.reset().isEmpty() ? "" : ", reset " + alter.reset())
                    + (alter.partitions() == 0 ? "" : ", partitions " + alter.partitions())
                    + (alter.assignment().isEmpty() ? "" : ", manual assignment");
        }
        if (request instanceof ControllerCommand.DeleteTopic delete) {
            return "delete topic " + delete.name();
        }
        if (request instanceof ControllerCommand.RegisterBroker register) {
            return "register broker " + register.broker().brokerId() + " at "
                    + register.broker().client() + " with directory "
                    + register.broker().directoryId();
        }
        if (request instanceof ControllerCommand.CompleteReassignments complete) {
            return "complete the reassignment of "
                    + complete.partitions().stream()
                            .map(done -> done.topic() + "-" + done.partition())
                            .collect(Collectors.joining(", "));
        }
        if (request instanceof ControllerCommand.ReassignPartitions reassign) {
            return (reassign.dryRun() ? "dry run: " : "")
                    + "reassign "
                    + reassign.destinations().stream()
                            .map(to -> to.topic() + "-" + to.partition()
                                    + (to.brokers().isEmpty() ? " (cancel)" : " to " + to.brokers()))
                            .limit(LISTED_REASSIGNMENTS_MAX)
                            .collect(Collectors.joining(", "));
        }
        if (request instanceof ControllerCommand.SetReplicationFactor set) {
            return (set.dryRun() ? "dry run: " : "") + "topic " + set.topic() + ": set replication factor to "
                    + set.replicationFactor();
        }
        if (request instanceof ControllerCommand.SetBrokerState set) {
            return (set.dryRun() ? "dry run: " : "") + "broker " + set.brokerId() + ": set state to " + set.state();
        }
        if (request instanceof ControllerCommand.AlterBrokerSettings alter) {
            return (alter.dryRun() ? "dry run: " : "") + "alter the settings of "
                    + (alter.brokerId().isPresent()
                            ? "broker " + alter.brokerId().getAsInt()
                            : "all brokers")
                    + (alter.settings().isEmpty() ? "" : ", " + new TreeMap<>(alter.settings()))
                    + (alter.reset().isEmpty() ? "" : ", reset " + alter.reset());
        }
        if (request instanceof ControllerCommand.RebalanceReplicas rebalance) {
            return "rebalance replicas, " + rebalance.mode();
        }
        if (request instanceof ControllerCommand.UnregisterBroker unregister) {
            return "unregister broker " + unregister.brokerId();
        }
        if (request instanceof ControllerCommand.DeclareBrokerLost declare) {
            return "declare broker " + declare.brokerId() + " lost";
        }
        if (request instanceof ControllerCommand.StopPartitions stop) {
            return "stop " + stop.partitions().size() + " partitions for a recovery";
        }
        if (request instanceof ControllerCommand.RecoverPartitions recover) {
            return "recover " + recover.partitions().size() + " partitions from a lost majority";
        }
        if (request instanceof ControllerCommand.SetVoter set) {
            return (set.voter() ? "add" : "remove") + " metadata voter " + set.brokerId();
        }
        if (request instanceof ControllerCommand.SetOffsetGaps set) {
            return "set the offset gaps of topic " + set.name();
        }
        if (request instanceof ControllerCommand.ChangeRole change) {
            return "change the role to " + change.role().kind() + ", version "
                    + change.role().version();
        }
        if (request instanceof ControllerCommand.UpgradeFeatures upgrade) {
            return "upgrade to feature level " + upgrade.level();
        }
        if (request instanceof ControllerCommand.ChangeSecurity security) {
            return security.change().describe();
        }
        throw new IllegalStateException("Unhandled request: " + request);
    }

    /** Describes the first few reassignments and their reasons. */
    public static String describe(List<PlannedReassignment> moves) {
        int more = moves.size() - LISTED_REASSIGNMENTS_MAX;
        return moves.size() + " to reassign"
                + moves.stream()
                        .limit(LISTED_REASSIGNMENTS_MAX)
                        .map(PlannedReassignment::toString)
                        .collect(Collectors.joining("; ", moves.isEmpty() ? "" : ": ", ""))
                + (more > 0 ? "; and " + more + " more" : "");
    }
}
