package io.millrace.cli.standby;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;

@picocli.CommandLine.Command(name = "status")
public final class StatusCommand extends ClientCommand {
    public StatusCommand(Console c) {
        super(c);
    }

    @Override
    protected void run(MillraceClient c) {}
}
