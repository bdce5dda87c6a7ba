package io.millrace.cli.admin;

import io.grpc.MethodDescriptor;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.ChangeVoterRequest;
import io.millrace.protocol.v1.ChangeVoterResponse;
import io.millrace.protocol.v1.ListVotersRequest;
import io.millrace.protocol.v1.ListVotersResponse;
import io.millrace.protocol.v1.QuorumMember;
import io.millrace.protocol.v1.QuorumMember.Role;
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

    static ListVotersResponse list(MillraceClient client) {
        return client.call(AdminServiceGrpc.getListVotersMethod(), ListVotersRequest.getDefaultInstance());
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
            ListVotersResponse quorum = list(client);
            console.print(json ? Json.line(quorum) : table(quorum));
        }

        private static String table(ListVotersResponse quorum) {
            Table table = new Table("BROKER", "ROLE", "STATE");
            for (QuorumMember member : quorum.getMembersList()) {
                table.row(
                        member.getBrokerId(),
                        member.getRole().name().toLowerCase(Locale.ROOT),
                        member.getAlive() ? "up" : "down");
            }
            return table + "target quorum size: " + quorum.getQuorumSize() + "\n";
        }
    }

    /** A command that requests a change and waits for Raft to complete it. */
    private abstract static class Change extends ClientCommand {
        @Parameters(paramLabel = "BROKER", description = "Broker id.")
        private int broker;

        @Option(names = "--no-wait", description = "Return immediately instead of waiting for the change to finish.")
        private boolean noWait;

        Change(Console console) {
            super(console);
        }

        abstract MethodDescriptor<ChangeVoterRequest, ChangeVoterResponse> method();

        @Override
        protected final void run(MillraceClient client) {
            var request = ChangeVoterRequest.newBuilder().setBrokerId(broker).build();
            List<Integer> target = client.call(method(), request).getTargetVotersList();
            if (target.size() % 2 == 0) {
                console.err()
                        .println("millrace: warning: " + target.size() + " voters tolerate no more failures than "
                                + (target.size() - 1) + "; use an odd number");
            }
            long deadlineNanos = System.nanoTime() + timeout().toNanos();
            while (!noWait && !hasVoters(list(client), target)) {
                if (System.nanoTime() - deadlineNanos > 0) {
                    throw new CliException("timed out waiting for the voters to change to " + target
                            + "; see 'millrace cluster voters list'");
                }
                pause("interrupted; the change continues in the background");
            }
            console.print("the metadata voters " + (noWait ? "will be " : "are ") + target + "\n");
        }

        private static boolean hasVoters(ListVotersResponse quorum, List<Integer> target) {
            List<QuorumMember> members = quorum.getMembersList().stream()
                    .filter(member -> member.getRole() != Role.EXCLUDED)
                    .toList();
            return members.stream().map(QuorumMember::getBrokerId).toList().equals(target)
                    && members.stream()
                            .noneMatch(member -> member.getRole() == Role.JOINING || member.getRole() == Role.LEAVING);
        }
    }

    @Command(name = "add", mixinStandardHelpOptions = true, description = "Promote a running broker to voter.")
    static final class Add extends Change {
        Add(Console console) {
            super(console);
        }

        @Override
        MethodDescriptor<ChangeVoterRequest, ChangeVoterResponse> method() {
            return AdminServiceGrpc.getAddVoterMethod();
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
        MethodDescriptor<ChangeVoterRequest, ChangeVoterResponse> method() {
            return AdminServiceGrpc.getRemoveVoterMethod();
        }
    }
}
