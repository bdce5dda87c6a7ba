package io.millrace.cli.security;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.JsonObject;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.SecurityAdmin.Identity;
import io.millrace.protocol.security.Principal;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The {@code millrace whoami} command. */
@Command(
        name = "whoami",
        mixinStandardHelpOptions = true,
        description = "Show the principal that this client is authenticated as.",
        footer = {"", "Example:", "  millrace whoami -b broker-1:9092 --tls-ca ca.pem --user alice"})
public final class WhoAmICommand extends ClientCommand {
    @Option(names = "--json", description = "Print JSON instead of text.")
    private boolean json;

    public WhoAmICommand(Console console) {
        super(console);
    }

    @Override
    protected void run(MillraceClient client) {
        Identity identity = client.security().identity();
        if (json) {
            console.print(JsonObject.of(identity).line());
        } else if (identity.principal().equals(Principal.ANONYMOUS)
                && identity.mechanism().equals("none")) {
            console.print(identity.principal() + " (security is disabled)\n");
        } else {
            console.print(identity.principal() + " (" + identity.mechanism()
                    + (identity.superUser() ? ", super user" : "") + ")\n");
        }
    }
}
