package io.millrace.cli.admin;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.BrokerState;
import io.millrace.protocol.v1.QuorumMember;
import io.millrace.protocol.v1.QuorumMember.Role;
import io.millrace.protocol.v1.UndrainBrokerRequest;
import io.millrace.protocol.v1.UnregisterBrokerRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code millrace broker decommission}. It can be interrupted and repeated. */
@Command(
        name = "decommission",
        mixinStandardHelpOptions = true,
        description = "Remove brokers permanently: drain them, wait until you stop them, and unregister them."
                + " If fewer than three brokers remain, the metadata quorum and the internal topics shrink.")
final class DecommissionCommand extends ClientCommand {
    @Parameters(paramLabel = "BROKER", arity = "0..*", description = "The ids of the brokers.")
    private List<Integer> named = List.of();

    @Option(
            names = "--above",
            paramLabel = "ID",
            description = "Remove every broker whose id is greater than ID. Use it instead of BROKER.")
    private @Nullable Integer above;

    @Option(
            names = "--keep-running",
            description =
                    "Only drain the brokers and replace them as voters. Do not wait for them to stop. To unregister them"
                            + " later, repeat the command without this option.")
    private boolean keepRunning;

    @Option(names = "--dry-run", description = "Show the planned reassignments without starting them.")
    private boolean dryRun;

    DecommissionCommand(Console console) {
        super(console);
    }

    @Override
    protected void validate() {
        if (named.isEmpty() == (above == null)) {
            throw usageError("either name the brokers, or use --above");
        }
    }

    @Override
    protected void run(MillraceClient client) {
        List<BrokerState> before = BrokerCommands.list(client);
        Integer lastKept = above;
        List<Integer> brokers = lastKept == null
                ? named.stream().distinct().toList()
                : before.stream()
                        .map(it -> it.getBroker().getId())
                        .filter(id -> id > lastKept)
                        .toList();
        if (brokers.isEmpty()) {
            console.print("no broker has an id above " + lastKept + "\n");
        }
        startDrains(client, brokers, before);
        if (dryRun) {
            return;
        }
        brokers.forEach(broker -> awaitUnused(client, broker));
        for (int broker : brokers) {
            if (keepRunning) {
                console.print("broker " + broker + " has no replicas left: it is safe to stop\n");
            } else {
                unregisterWhenStopped(client, broker);
            }
        }
    }

    /**
     * Starts the drain of every given broker before it waits for any, so that few replicas move to a broker that is also
     * being removed. If one drain is refused, cancels those that this call has started.
     */
    private void startDrains(MillraceClient client, List<Integer> brokers, List<BrokerState> before) {
        List<Integer> started = new ArrayList<>();
        try {
            for (int broker : brokers) {
                BrokerCommands.startDrain(console, client, broker, dryRun);
                if (!dryRun && before.stream().noneMatch(it -> it.getBroker().getId() == broker && it.getDraining())) {
                    started.add(broker);
                }
            }
        } catch (MillraceException e) {
            for (int broker : started) {
                var request =
                        UndrainBrokerRequest.newBuilder().setBrokerId(broker).build();
                client.call(AdminServiceGrpc.getUndrainBrokerMethod(), request);
                console.report("cancelled the drain of broker " + broker + "\n");
            }
            throw e;
        }
    }

    private void awaitUnused(MillraceClient client, int broker) {
        BrokerCommands.awaitEmpty(console, client, broker);
        if (isVoter(client, broker)) {
            console.report(
                    "broker " + broker + " is a metadata voter: waiting until the other brokers have taken over\n");
        }
        while (isVoter(client, broker)) {
            requireReplacement(client, broker);
            pause(BrokerCommands.INTERRUPTED_MESSAGE);
        }
    }

    private void unregisterWhenStopped(MillraceClient client, int broker) {
        if (isAlive(client, broker)) {
            console.report("broker " + broker + " has no replicas left: stop it now to finish decommissioning\n");
        }
        while (isAlive(client, broker)) {
            pause(BrokerCommands.INTERRUPTED_MESSAGE);
        }
        var request = UnregisterBrokerRequest.newBuilder().setBrokerId(broker).build();
        client.call(AdminServiceGrpc.getUnregisterBrokerMethod(), request);
        console.print("broker " + broker + " is decommissioned\n");
    }

    private static boolean isAlive(MillraceClient client, int broker) {
        return BrokerCommands.find(client, broker)
                .filter(it -> it.getBroker().getAlive())
                .isPresent();
    }

    private static boolean isVoter(MillraceClient client, int broker) {
        return BrokerCommands.find(client, broker)
                .filter(BrokerState::getMetadataVoter)
                .isPresent();
    }

    /** Fails if a draining broker remains a voter, because no broker can replace it and the quorum does not shrink. */
    private static void requireReplacement(MillraceClient client, int broker) {
        Map<Integer, Role> roles = VoterCommands.list(client).getMembersList().stream()
                .collect(Collectors.toMap(QuorumMember::getBrokerId, QuorumMember::getRole));
        IntPredicate votes = id -> roles.get(id) == Role.VOTER || roles.get(id) == Role.RECOVERING;
        List<BrokerState> brokers = BrokerCommands.list(client);
        List<Broker> remaining = brokers.stream()
                .filter(other -> !other.getDraining())
                .map(BrokerState::getBroker)
                .toList();
        boolean shrinks = remaining.size()
                < brokers.stream()
                        .mapToInt(other -> other.getBroker().getId())
                        .filter(votes)
                        .count();
        boolean hasSpare = remaining.stream()
                .anyMatch(other ->
                        other.getAlive() && !votes.test(other.getId()) && roles.get(other.getId()) != Role.EXCLUDED);
        if (votes.test(broker) && !shrinks && !hasSpare) {
            throw new CliException(
                    "broker " + broker + " is a metadata voter, and no other broker can replace it; start"
                            + " or add a broker, or run 'millrace cluster voters remove " + broker
                            + "', and repeat the command");
        }
    }
}
