package io.millrace.cli.records;

import io.millrace.client.producer.BatchCompression;
import io.millrace.client.producer.ProducerSettings;
import picocli.CommandLine.Option;

/** The compression option of the commands that produce records. */
final class CompressionOption {
    @Option(
            names = {"-z", "--compression"},
            paramLabel = "CODEC",
            defaultValue = "none",
            description =
                    "Batch compression: none, gzip, snappy, lz4, zstd, or auto (chosen by batch size). Default: none.")
    private BatchCompression compression = BatchCompression.NONE;

    ProducerSettings applyTo(ProducerSettings settings) {
        return settings.withCompression(compression);
    }
}
