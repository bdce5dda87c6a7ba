package io.millrace.cli.records;

import io.millrace.client.common.Transport;
import picocli.CommandLine.Option;

/** The option of the commands that produce or fetch records. */
final class TransportOption {
    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(
            names = "--transport",
            paramLabel = "auto|grpc|native",
            defaultValue = "auto",
            description = "The protocol for producing and fetching. auto uses the native protocol, and falls back to"
                    + " gRPC behind an HTTP/2 proxy. Default: auto.")
    private Transport transport;

    Transport value() {
        return transport;
    }
}
