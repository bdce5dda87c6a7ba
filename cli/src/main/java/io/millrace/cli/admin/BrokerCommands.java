package io.millrace.cli.admin;

import com.fasterxml.jackson.core.JsonGenerator;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.BrokerListing;
import io.millrace.client.admin.QuorumDescription;
import io.millrace.client.admin.QuorumDescription.Role;
import java.io.IOException;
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

/** {@code millrace broker …}: the commands that start and manage brokers. */
@Command(
        name = "broker",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Start, list, configure, drain and decommission brokers.")
public final class BrokerCommands implements Callable<Integer> {
    private static final String MOVES_GO_ON = "interrupted; the moves go on";

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    public static CommandLine commandLine(Console console) {
        return new CommandLine(new BrokerCommands())
                .addSubcommand(new LauncherCommands.StartBroker())
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Drain(console))
                .addSubcommand(new Undrain(console))
                .addSubcommand(new Decommission(console))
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
            description = "Show the brokers, how many replicas each has, and which of them are drained.")
    static final class ListAll extends ClientCommand {
        @Option(names = "--json", description = "Print one JSON document instead of a table.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            List<BrokerListing> brokers = client.admin().listBrokers();
            console.print(json ? Json.line(out -> write(out, brokers)) : table(brokers) + waiting(brokers));
        }

        static String table(List<BrokerListing> brokers) {
            Table table = new Table("BROKER", "CLIENT", "STATE", "RACK", "REPLICAS", "LEADERS", "MOVING", "METADATA");
            for (BrokerListing broker : brokers) {
                table.row(
                        broker.id(),
                        broker.client(),
                        (broker.alive() ? "up" : "down") + drained(broker),
                        broker.rack().orElse("-"),
                        broker.replicas(),
                        broker.leaders(),
                        broker.moving(),
                        broker.votesOnMetadata() ? "votes" : "-");
            }
            return table.toString();
        }

        private static void write(JsonGenerator out, List<BrokerListing> brokers) throws IOException {
            out.writeStartObject();
            out.writeArrayFieldStart("brokers");
            for (BrokerListing broker : brokers) {
                out.writeStartObject();
                out.writeNumberField("id", broker.id());
                out.writeStringField("client", broker.client().toString());
                out.writeBooleanField("alive", broker.alive());
                out.writeBooleanField("draining", broker.draining());
                out.writeStringField("rack", broker.rack().orElse(""));
                out.writeNumberField("replicas", broker.replicas());
                out.writeNumberField("leaders", broker.leaders());
                out.writeNumberField("moving", broker.moving());
                out.writeBooleanField("votesOnMetadata", broker.votesOnMetadata());
                out.writeStringField("waitsFor", broker.waitsFor());
                out.writeEndObject();
            }
            out.writeEndArray();
            out.writeEndObject();
        }
    }

    /** How far the draining of a broker is, to stand behind its state; empty if it is not drained. */
    static String drained(BrokerListing broker) {
        if (!broker.draining()) {
            return "";
        }
        return broker.replicas() == 0 ? ", drained" : ", draining: " + broker.replicas() + " left";
    }

    /** One line for each broker whose draining does not go on. */
    static String waiting(List<BrokerListing> brokers) {
        return brokers.stream()
                .filter(broker -> !broker.waitsFor().isEmpty())
                .map(broker -> "the drain of broker " + broker.id() + " waits: " + broker.waitsFor() + "\n")
                .collect(Collectors.joining());
    }

    /** The one that is meant. */
    private static Optional<BrokerListing> find(MillraceClient client, int broker) {
        return client.admin().listBrokers().stream()
                .filter(listed -> listed.id() == broker)
                .findFirst();
    }

    /**
     * Whether it is, by this look.
     *
     * @param before by the last one; who is asked first may not know it yet
     * @throws CliException if somebody has ended it meanwhile
     */
    static boolean isDraining(BrokerListing broker, boolean before) {
        if (before && !broker.draining()) {
            throw new CliException("broker " + broker.id()
                    + " is not drained any more: somebody has ended that ('broker undrain'). It holds "
                    + Text.count(broker.replicas(), "replica", "replicas"));
        }
        return broker.draining();
    }

    /** Why it had better run on although it is empty: of the metadata's voters a majority has to be left. */
    static Optional<String> whyNeeded(List<BrokerListing> brokers, int broker) {
        List<BrokerListing> voters =
                brokers.stream().filter(BrokerListing::votesOnMetadata).toList();
        long left = voters.stream()
                .filter(voter -> voter.alive() && voter.id() != broker)
                .count();
        return voters.stream().anyMatch(voter -> voter.id() == broker) && left <= voters.size() / 2
                ? Optional.of("but do not stop it now, since of the " + voters.size()
                        + " brokers that vote on the cluster's metadata only " + left + " would be left")
                : Optional.empty();
    }

    /** Says how much is left each time that it is less, and what is in the way, until nothing is left. */
    private static void awaitEmpty(Console console, MillraceClient client, int broker) {
        int told = -1;
        boolean wasDraining = false;
        WaitingNotice notice = new WaitingNotice();
        while (true) {
            Optional<BrokerListing> found = find(client, broker);
            int left = found.map(BrokerListing::replicas).orElse(0);
            wasDraining = found.isPresent() && isDraining(found.get(), wasDraining);
            if (left == 0) {
                return;
            }
            if (left != told) {
                console.report("broker " + broker + ": " + Text.count(left, "replica", "replicas") + " left\n");
                told = left;
            }
            notice.look(found.map(BrokerListing::waitsFor).orElse("")).ifPresent(waitsFor -> console.err()
                    .println("millrace: " + waitsFor
                            + "; 'millrace cluster status' says what is wrong, 'broker undrain' ends the drain"));
            ClientCommand.pause(MOVES_GO_ON);
        }
    }

    @Command(
            name = "drain",
            mixinStandardHelpOptions = true,
            description =
                    "Hand over all that a broker leads, move its replicas to others, a few at a time, and place none on it any more; then it"
                            + " is safe to stop. Producers and consumers go on. Ending this command does not end the moves:"
                            + " 'undrain' does.")
    static final class Drain extends ClientCommand {
        @Parameters(paramLabel = "BROKER", description = "Its id.")
        private int broker;

        @Option(names = "--dry-run", description = "Only show what would be moved, and why.")
        private boolean dryRun;

        @Option(names = "--no-wait", description = "Do not wait until it is empty.")
        private boolean noWait;

        Drain(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            MovePrinter.print(console, client.admin().drainBroker(broker, dryRun), dryRun);
            if (!dryRun && !noWait) {
                awaitEmpty(console, client, broker);
                console.print("broker " + broker + " holds nothing: "
                        + whyNeeded(client.admin().listBrokers(), broker).orElse("it is safe to stop") + "\n");
            }
        }
    }

    @Command(
            name = "undrain",
            mixinStandardHelpOptions = true,
            description =
                    "Let a broker have replicas again. What was moved off it stays where it is; what is under way goes back.")
    static final class Undrain extends ClientCommand {
        @Parameters(paramLabel = "BROKER", description = "Its id.")
        private int broker;

        Undrain(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            client.admin().undrainBroker(broker);
            console.print("broker " + broker + " may have replicas again\n");
        }
    }

    @Command(
            name = "decommission",
            mixinStandardHelpOptions = true,
            description =
                    "Let a broker go for good: drain it, wait until it is stopped, and forget it. A metadata voter is replaced by another broker first.")
    static final class Decommission extends ClientCommand {
        @Parameters(paramLabel = "BROKER", description = "Its id.")
        private int broker;

        @Option(names = "--dry-run", description = "Only show what would be moved, and why.")
        private boolean dryRun;

        Decommission(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            requireReplacement(client);
            MovePrinter.print(console, client.admin().drainBroker(broker, dryRun), dryRun);
            if (dryRun) {
                return;
            }
            awaitEmpty(console, client, broker);
            if (isVoter(client)) {
                console.report("broker " + broker + " is a metadata voter: waiting for its replacement\n");
            }
            while (isVoter(client)) {
                requireReplacement(client);
                ClientCommand.pause(MOVES_GO_ON);
            }
            if (find(client, broker).filter(BrokerListing::alive).isPresent()) {
                console.report("broker " + broker + " holds nothing: stop it now\n");
            }
            while (find(client, broker).filter(BrokerListing::alive).isPresent()) {
                ClientCommand.pause(MOVES_GO_ON);
            }
            client.admin().unregisterBroker(broker);
            console.print("broker " + broker + " is gone\n");
        }

        private boolean isVoter(MillraceClient client) {
            return find(client, broker).filter(BrokerListing::votesOnMetadata).isPresent();
        }

        /** Fails if the broker is a voter that no other broker can replace. */
        private void requireReplacement(MillraceClient client) {
            if (!isVoter(client)) {
                return;
            }
            QuorumDescription quorum = client.admin().listVoters();
            boolean stays = quorum.roleOf(broker)
                    .filter(role -> role == Role.VOTER || role == Role.RECOVERING)
                    .isPresent();
            boolean hasSpare = client.admin().listBrokers().stream()
                    .anyMatch(other -> other.alive()
                            && !other.draining()
                            && quorum.roleOf(other.id()).isEmpty());
            if (stays && !hasSpare) {
                throw new CliException("broker " + broker
                        + " is a metadata voter, and no other broker can replace it; add a broker, or shrink the quorum with 'millrace cluster voters remove "
                        + broker + "'");
            }
        }
    }
}
