package io.millrace.cli.admin;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.CheckBrokerStopRequest;
import io.millrace.protocol.v1.CheckBrokerStopResponse;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code millrace broker can-stop}. */
@Command(
        name = "can-stop",
        mixinStandardHelpOptions = true,
        description = {
            "Check whether a broker may stop now. If not, list the partitions that would become unavailable because"
                    + " their other replicas are down or behind, and exit with code 1.",
            "A partition only causes a warning if it has fewer than three replicas, is already offline, or needs all its"
                    + " replicas for min.insync.replicas."
        },
        footer = {"", "Example:", "  millrace broker can-stop 2 --wait && systemctl restart millrace-broker"})
final class CanStopCommand extends ClientCommand {
    private static final int LINES_MAX = 20;

    @Parameters(paramLabel = "BROKER", description = "Broker id.")
    private int broker;

    @Mixin
    private final WaitOption wait = new WaitOption();

    @Option(names = "--json", description = "Print JSON instead of text.")
    private boolean json;

    CanStopCommand(Console console) {
        super(console);
    }

    @Override
    protected void run(MillraceClient client) {
        var request = CheckBrokerStopRequest.newBuilder().setBrokerId(broker).build();
        CheckBrokerStopResponse check = wait.check(
                console,
                () -> client.call(AdminServiceGrpc.getCheckBrokerStopMethod(), request),
                CanStopCommand::obstacle);
        if (json) {
            console.print(Json.line(check));
        } else {
            console.print(lines("BLOCKED", check.getBlockersList(), check.getBlockerCount())
                    + lines("WARNING", check.getWarningsList(), check.getWarningCount())
                    + (check.getCanStop() ? "broker " + broker + " can stop\n" : ""));
        }
        obstacle(check).ifPresent(obstacle -> {
            throw new CliException("broker " + broker + " must not stop now: " + obstacle
                    + "; start any brokers that are down, and repeat the command with --wait");
        });
    }

    private static Optional<String> obstacle(CheckBrokerStopResponse check) {
        return check.getCanStop()
                ? Optional.empty()
                : Optional.of(Text.count(check.getBlockerCount(), "partition needs", "partitions need") + " it");
    }

    private static String lines(String label, List<CheckBrokerStopResponse.Partition> partitions, int count) {
        StringBuilder text = new StringBuilder();
        partitions.stream()
                .limit(LINES_MAX)
                .forEach(it -> text.append(label + "  " + Text.partition(it.getTopic(), it.getPartition()) + ": "
                        + it.getReason() + "\n"));
        int omitted = count - Math.min(partitions.size(), LINES_MAX);
        return text + (omitted > 0 ? label + "  and " + omitted + " more\n" : "");
    }
}
