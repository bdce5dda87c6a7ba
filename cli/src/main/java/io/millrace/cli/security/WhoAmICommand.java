package io.millrace.cli.security;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.v1.GetIdentityRequest;
import io.millrace.protocol.v1.GetIdentityResponse;
import io.millrace.protocol.v1.SecurityServiceGrpc;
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
        GetIdentityResponse identity =
                client.call(SecurityServiceGrpc.getGetIdentityMethod(), GetIdentityRequest.getDefaultInstance());
        if (json) {
            console.print(Json.line(identity));
        } else if (identity.getPrincipal().equals(Principal.ANONYMOUS.toString())
                && identity.getMechanism().equals("none")) {
            console.print(identity.getPrincipal() + " (security is disabled)\n");
        } else {
            console.print(identity.getPrincipal() + " (" + identity.getMechanism()
                    + (identity.getSuperUser() ? ", super user" : "") + ")\n");
        }
    }
}
