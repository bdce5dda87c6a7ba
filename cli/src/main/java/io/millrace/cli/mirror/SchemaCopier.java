package io.millrace.cli.mirror;

import io.millrace.cli.schema.SchemaImporter;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.Secrets;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.SchemaVersion;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;

/** The part of the mirror that follows a schema registry. Not thread-safe. */
final class SchemaCopier {
    private final SourceRegistry source;
    private final SchemaImporter importer;
    private final MirrorOptions options;
    private long dueNanos = System.nanoTime();
    private boolean started;

    SchemaCopier(URI url, MillraceClient target, MirrorOptions options, Duration timeout) {
        Path file = options.registryCredentials;
        this.source = new SourceRegistry(url, file == null ? null : Secrets.read("credentials", file), timeout);
        this.importer = new SchemaImporter(target.schemas(), true);
        this.options = options;
    }

    /** Copies the changes. Before the cutover, this takes at most a fifth of the time, and tolerates outages. */
    void copy(Consumer<String> warn) {
        long startedNanos = System.nanoTime();
        if (!options.cutover && startedNanos - dueNanos < 0) {
            return;
        }
        try {
            for (SchemaVersion skipped : importer.run(source.read(options.subjects.asMatchPredicate()))) {
                if (options.cutover && !skipped.deleted()) {
                    throw new CliException(SchemaImporter.describeSkipped(skipped) + "; check --subjects");
                }
                warn.accept(SchemaImporter.describeSkipped(skipped));
            }
        } catch (SourceRegistry.UnavailableException e) {
            if (options.cutover || !started) {
                throw new CliException(String.valueOf(e.getMessage()));
            }
            warn.accept(e.getMessage() + "; retrying");
        }
        dueNanos = startedNanos + (started ? 5 * (System.nanoTime() - startedNanos) : 0);
        started = true;
    }
}
