package io.millrace.cli.standby;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;

@picocli.CommandLine.Command(name = "replay")
public final class ReplayCommand extends ClientCommand {
    public ReplayCommand(Console c) {
        super(c);
    }

    @Override
    protected void run(MillraceClient c) {}
}
