package io.millrace.cli.admin;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.QuorumDescription;
import io.millrace.client.admin.QuorumDescription.Member;
import io.millrace.client.admin.QuorumDescription.Role;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code millrace cluster voters} commands. */
@Command(
        name = "voters",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description =
                "List and change the voters of the metadata quorum. The controller automatically promotes brokers up to"
                        + " cluster.quorum-size and replaces drained or lost voters.")
final class VoterCommands implements Callable<Integer> {
    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    static CommandLine commandLine(Console console) {
        return new CommandLine(new VoterCommands())
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Add(console))
                .addSubcommand(new Remove(console));
    }

    @Override
    public Integer call() {
        spec.commandLine().usage(spec.commandLine().getErr());
        return ExitStatus.USAGE;
    }

    @Command(
            name = "list",
            mixinStandardHelpOptions = true,
            description = "Show the voters and any change in progress.")
    static final class ListAll extends ClientCommand {
        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            QuorumDescription quorum = client.admin().listVoters();
            console.print(json ? toJson(quorum).line() : table(quorum));
        }

        private static String table(QuorumDescription quorum) {
            Table table = new Table("BROKER", "ROLE", "STATE");
            for (Member member : quorum.members()) {
                table.row(
                        member.brokerId(),
                        member.role().name().toLowerCase(Locale.ROOT),
                        member.alive() ? "up" : "down");
            }
            return table + "target quorum size: " + quorum.quorumSize() + "\n";
        }

        private static JsonObject toJson(QuorumDescription quorum) {
            return JsonObject.of(quorum).order("members", "quorumSize");
        }
    }

    /** A command that requests a change and waits for Raft to complete it. */
    private abstract static class Change extends ClientCommand {
        @Parameters(paramLabel = "BROKER", description = "Broker id.")
        int broker;

        @Option(names = "--no-wait", description = "Return immediately instead of waiting for the change to finish.")
        private boolean noWait;

        Change(Console console) {
            super(console);
        }

        /** Returns the voters after the change. */
        abstract List<Integer> request(MillraceClient client);

        @Override
        protected final void run(MillraceClient client) {
            List<Integer> target = request(client);
            if (target.size() % 2 == 0) {
                console.err()
                        .println("millrace: warning: " + target.size() + " voters tolerate no more failures than "
                                + (target.size() - 1) + "; use an odd number");
            }
            long deadlineNanos = System.nanoTime() + timeout().toNanos();
            while (!noWait && !hasVoters(client.admin().listVoters(), target)) {
                if (System.nanoTime() - deadlineNanos > 0) {
                    throw new CliException("timed out waiting for the voters to change to " + target
                            + "; see 'millrace cluster voters list'");
                }
                pause("interrupted; the change continues in the background");
            }
            console.print("the metadata voters " + (noWait ? "will be " : "are ") + target + "\n");
        }

        private static boolean hasVoters(QuorumDescription quorum, List<Integer> target) {
            List<Member> members = quorum.members().stream()
                    .filter(member -> member.role() != Role.EXCLUDED)
                    .toList();
            return members.stream().map(Member::brokerId).toList().equals(target)
                    && members.stream()
                            .noneMatch(member -> member.role() == Role.JOINING || member.role() == Role.LEAVING);
        }
    }

    @Command(name = "add", mixinStandardHelpOptions = true, description = "Promote a running broker to voter.")
    static final class Add extends Change {
        Add(Console console) {
            super(console);
        }

        @Override
        List<Integer> request(MillraceClient client) {
            return client.admin().addVoter(broker);
        }
    }

    @Command(
            name = "remove",
            mixinStandardHelpOptions = true,
            description =
                    "Demote a voter until it is added again. Another broker replaces it if the quorum would fall below its"
                            + " target size. Fails if the remaining voters would have no majority.")
    static final class Remove extends Change {
        Remove(Console console) {
            super(console);
        }

        @Override
        List<Integer> request(MillraceClient client) {
            return client.admin().removeVoter(broker);
        }
    }
}
