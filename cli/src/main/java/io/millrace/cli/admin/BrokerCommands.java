package io.millrace.cli.admin;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.HostPort;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.BrokerState;
import io.millrace.protocol.v1.DeclareBrokerLostRequest;
import io.millrace.protocol.v1.DrainBrokerRequest;
import io.millrace.protocol.v1.ListBrokersRequest;
import io.millrace.protocol.v1.ListBrokersResponse;
import io.millrace.protocol.v1.UndrainBrokerRequest;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code millrace broker} commands, which start and manage brokers. */
@Command(
        name = "broker",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Start, list, configure, drain and decommission brokers.")
public final class BrokerCommands implements Callable<Integer> {
    static final String INTERRUPTED_MESSAGE = "interrupted; the reassignments continue in the background";

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    public static CommandLine commandLine(Console console) {
        return new CommandLine(new BrokerCommands())
                .addSubcommand(new LauncherCommands.StartBroker())
                .addSubcommand(new ListAll(console))
                .addSubcommand(new CanStopCommand(console))
                .addSubcommand(new Drain(console))
                .addSubcommand(new Undrain(console))
                .addSubcommand(new DecommissionCommand(console))
                .addSubcommand(new DeclareLost(console))
                .addSubcommand(ConfigCommands.commandLine(console));
    }

    @Override
    public Integer call() {
        spec.commandLine().usage(spec.commandLine().getErr());
        return ExitStatus.USAGE;
    }

    @Command(
            name = "list",
            mixinStandardHelpOptions = true,
            description = "List the brokers with their state, replica counts and drain progress.")
    static final class ListAll extends ClientCommand {
        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            ListBrokersResponse listed =
                    client.call(AdminServiceGrpc.getListBrokersMethod(), ListBrokersRequest.getDefaultInstance());
            List<BrokerState> brokers = listed.getBrokersList();
            console.print(json ? Json.line(listed) : table(brokers) + blockedDrains(brokers));
        }

        static String table(List<BrokerState> brokers) {
            Table table =
                    new Table("BROKER", "ADDRESS", "STATE", "RACK", "REPLICAS", "LEADERS", "REASSIGNING", "METADATA");
            for (BrokerState broker : brokers) {
                table.row(
                        broker.getBroker().getId(),
                        address(broker.getBroker()),
                        (broker.getBroker().getAlive() ? "up" : "down")
                                + (broker.getDeclaredLost() ? ", lost" : "")
                                + drainSuffix(broker),
                        broker.getRack().isEmpty() ? "-" : broker.getRack(),
                        broker.getReplicas(),
                        broker.getLeaders(),
                        broker.getReassigning(),
                        broker.getMetadataVoter() ? "voter" : "-");
            }
            return table.toString();
        }
    }

    /** Returns the drain progress as a suffix for the broker's state, or an empty string if it is not draining. */
    static String drainSuffix(BrokerState broker) {
        if (!broker.getDraining()) {
            return "";
        }
        return broker.getReplicas() == 0 ? ", drained" : ", draining: " + broker.getReplicas() + " left";
    }

    /** Returns one line for each broker whose drain is blocked. */
    static String blockedDrains(List<BrokerState> brokers) {
        return brokers.stream()
                .filter(broker -> !broker.getBlockedReason().isEmpty())
                .map(broker -> "the drain of broker " + broker.getBroker().getId() + " is blocked: "
                        + broker.getBlockedReason() + "\n")
                .collect(Collectors.joining());
    }

    /** Returns the broker's address, or {@code -} if the broker lacks the listener that this client uses. */
    static String address(Broker broker) {
        return broker.getHost().isEmpty() ? "-" : HostPort.format(broker.getHost(), broker.getPort());
    }

    static List<BrokerState> list(MillraceClient client) {
        return client.call(AdminServiceGrpc.getListBrokersMethod(), ListBrokersRequest.getDefaultInstance())
                .getBrokersList();
    }

    /** Starts a drain, and prints its plan. */
    static void startDrain(Console console, MillraceClient client, int broker, boolean dryRun) {
        var request = DrainBrokerRequest.newBuilder()
                .setBrokerId(broker)
                .setDryRun(dryRun)
                .build();
        ReassignmentPrinter.print(console, client.call(AdminServiceGrpc.getDrainBrokerMethod(), request), dryRun);
    }

    /** Looks up a broker by id. */
    static Optional<BrokerState> find(MillraceClient client, int broker) {
        return list(client).stream()
                .filter(listed -> listed.getBroker().getId() == broker)
                .findFirst();
    }

    /**
     * Returns whether the broker is draining.
     *
     * @param wasDraining the result of the previous check; at first, the responding broker may not know about the drain
     *     yet
     * @throws CliException if the drain was cancelled since the previous check
     */
    static boolean isDraining(BrokerState broker, boolean wasDraining) {
        if (wasDraining && !broker.getDraining()) {
            throw new CliException("the drain of broker " + broker.getBroker().getId()
                    + " was cancelled with 'millrace broker undrain'; it still hosts "
                    + Text.count(broker.getReplicas(), "replica", "replicas"));
        }
        return broker.getDraining();
    }

    /** Returns a warning if stopping the drained broker would leave the metadata quorum without a majority. */
    static Optional<String> quorumWarning(List<BrokerState> brokers, int broker) {
        List<Broker> voters = brokers.stream()
                .filter(BrokerState::getMetadataVoter)
                .map(BrokerState::getBroker)
                .toList();
        long left = voters.stream()
                .filter(voter -> voter.getAlive() && voter.getId() != broker)
                .count();
        return voters.stream().anyMatch(voter -> voter.getId() == broker) && left <= voters.size() / 2
                ? Optional.of("do not stop it yet, because only " + left + " of the " + voters.size()
                        + " metadata voters would remain")
                : Optional.empty();
    }

    /** Waits until the broker hosts no replicas. Reports progress and anything that blocks the drain. */
    static void awaitEmpty(Console console, MillraceClient client, int broker) {
        int lastReported = -1;
        boolean wasDraining = false;
        BlockedReasonFilter notice = new BlockedReasonFilter();
        while (true) {
            Optional<BrokerState> found = find(client, broker);
            int left = found.map(BrokerState::getReplicas).orElse(0);
            wasDraining = found.isPresent() && isDraining(found.get(), wasDraining);
            if (left == 0) {
                return;
            }
            if (left != lastReported) {
                console.report("broker " + broker + ": " + Text.count(left, "replica", "replicas") + " left\n");
                lastReported = left;
            }
            notice.update(found.map(BrokerState::getBlockedReason).orElse(""))
                    .ifPresent(
                            blockedReason -> console.err()
                                    .println(
                                            "millrace: " + blockedReason
                                                    + "; run 'millrace cluster status' for details, or 'millrace broker undrain' to cancel the drain"));
            ClientCommand.pause(INTERRUPTED_MESSAGE);
        }
    }

    @Command(
            name = "drain",
            mixinStandardHelpOptions = true,
            description =
                    "Move all leaders and replicas off a broker so that it can be stopped safely. Replicas move a few at a time,"
                            + " and the broker gets no new ones. Producers and consumers keep running. The drain continues if you"
                            + " interrupt this command; cancel it with 'undrain'.")
    static final class Drain extends ClientCommand {
        @Parameters(paramLabel = "BROKER", description = "Broker id.")
        private int broker;

        @Option(names = "--dry-run", description = "Show the planned reassignments without starting them.")
        private boolean dryRun;

        @Option(names = "--no-wait", description = "Return immediately instead of waiting for the drain to finish.")
        private boolean noWait;

        Drain(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            startDrain(console, client, broker, dryRun);
            if (!dryRun && !noWait) {
                awaitEmpty(console, client, broker);
                console.print("broker " + broker + " has no replicas left: "
                        + quorumWarning(list(client), broker).orElse("it is safe to stop") + "\n");
            }
        }
    }

    @Command(
            name = "undrain",
            mixinStandardHelpOptions = true,
            description =
                    "Cancel a drain and allow replicas on the broker again. Reassignments in progress are reverted;"
                            + " completed ones are not.")
    static final class Undrain extends ClientCommand {
        @Parameters(paramLabel = "BROKER", description = "Broker id.")
        private int broker;

        Undrain(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request = UndrainBrokerRequest.newBuilder().setBrokerId(broker).build();
            client.call(AdminServiceGrpc.getUndrainBrokerMethod(), request);
            console.print("broker " + broker + " accepts replicas again\n");
        }
    }

    @Command(
            name = "declare-lost",
            mixinStandardHelpOptions = true,
            description =
                    "Declare that the data of brokers is permanently lost. They can then rejoin with an empty or outdated"
                            + " data directory, and 'millrace cluster recover' does not wait for them. If such a broker returns"
                            + " with its data, its replicas must catch up before they vote.")
    static final class DeclareLost extends ClientCommand {
        @Parameters(paramLabel = "BROKER", arity = "1..*", description = "The ids of the brokers.")
        private List<Integer> brokers = List.of();

        DeclareLost(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            for (int broker : brokers) {
                var request = DeclareBrokerLostRequest.newBuilder()
                        .setBrokerId(broker)
                        .build();
                client.call(AdminServiceGrpc.getDeclareBrokerLostMethod(), request);
                console.print("broker " + broker + " is declared lost\n");
            }
        }
    }
}
