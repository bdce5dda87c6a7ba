package io.millrace.cli.records;

import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import picocli.CommandLine.Option;

/** The {@code --raw} option of the commands that print records. */
final class RawOption {
    @Option(names = "--raw", description = "Do not decode keys and values that have a schema id.")
    private boolean raw;

    RecordDecoder decoder(MillraceClient client, Console console) {
        return raw ? RecordDecoder.RAW : new CachingDecoder(client.schemas()::schema, console::warn, System::nanoTime);
    }
}
