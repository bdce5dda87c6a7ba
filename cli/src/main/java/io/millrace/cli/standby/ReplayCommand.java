package io.millrace.cli.standby;

import io.millrace.cli.schema.RegistrySnapshot;
import io.millrace.cli.schema.SchemaImporter;
import io.millrace.cli.standby.ExportFormat.Schema;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.SchemaSource;
import io.millrace.client.admin.SchemaSource.Reference;
import io.millrace.client.admin.SchemaVersion;
import io.millrace.client.admin.StandbyAdmin;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.ScheduledBackup;
import io.millrace.protocol.v1.StateEntry;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace standby replay} command. It reads the file twice, so that a damaged one changes nothing. */
@Command(
        name = "replay",
        mixinStandardHelpOptions = true,
        description = {
            "Write the export of a failback to the primary.",
            "",
            "Records keep their partitions, order and timestamps, with new offsets. In a compacted topic, they replace"
                    + " newer values of their keys. Schemas and scheduled messages keep their ids.",
            "",
            ReplayCommand.REPEAT
        })
public final class ReplayCommand extends ClientCommand {
    static final String REPEAT =
            "A repeated replay duplicates the records, and can duplicate delivered scheduled messages.";

    /** The buffer holds the largest record that a broker can accept. */
    private static final ProducerSettings PRODUCER =
            ProducerSettings.DEFAULT.withStopOnFailure(true).withBufferBytesMax(80 << 20);

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Parameters(paramLabel = "FILE", description = "The file that 'standby failback --export' has written.")
    private Path file;

    @Option(names = "--topics", paramLabel = "REGEX", description = "Replay only these topics. Default: all.")
    private Pattern topics = Pattern.compile(".*");

    @Option(names = "--skip-schemas", description = "Do not register the schemas of the file.")
    private boolean skipSchemas;

    @Option(names = "--dry-run", description = "Check the file and the topics, and change nothing.")
    private boolean dryRun;

    /** The partition count that each selected topic needs. */
    private final Map<String, Integer> needed = new TreeMap<>();

    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private long records;
    private long scheduled;
    private long sent;

    public ReplayCommand(Console console) {
        super(console);
    }

    @Override
    protected void run(MillraceClient client) {
        List<Schema> schemas = new ArrayList<>();
        ExportFormat.read(
                file,
                skipSchemas ? schema -> {} : schemas::add,
                record -> records += select(record.topic(), Objects.requireNonNull(record.partition())) ? 1 : 0,
                message -> scheduled += select(message.getTopic(), message.getPartition()) ? 1 : 0);
        check(client.standby().describe());
        if (!schemas.isEmpty()) {
            List<String> warnings = new ArrayList<>();
            RegistrySnapshot merged = merge(RegistrySnapshot.read(client.schemas()), schemas, warnings);
            if (!dryRun) {
                new SchemaImporter(client.schemas(), false)
                        .run(merged)
                        .forEach(skipped -> warnings.add(SchemaImporter.describeSkipped(skipped)));
            }
            console.warn(warnings);
        }
        if (!dryRun) {
            replay(client);
        }
        console.report("%s %s, %s and %s.%n%s%n"
                .formatted(
                        dryRun ? "Would replay" : "Replayed",
                        Text.records(records),
                        Text.count(scheduled, "scheduled message", "scheduled messages"),
                        Text.count(schemas.size(), "schema", "schemas"),
                        REPEAT));
    }

    private boolean select(String topic, int partition) {
        if (topics.matcher(topic).matches()) {
            needed.merge(topic, partition + 1, Math::max);
        }
        return needed.containsKey(topic);
    }

    private void check(StandbyAdmin.Status status) {
        if (!status.role().acceptsWrites()) {
            throw new CliException("this cluster is read-only; replay to the primary, "
                    + status.role().peer());
        }
        Map<String, Integer> missing = new TreeMap<>(needed);
        status.topics().stream()
                .filter(topic -> topic.partitions() >= needed.getOrDefault(topic.name(), 0))
                .forEach(topic -> missing.remove(topic.name()));
        if (!missing.isEmpty()) {
            throw new CliException("the file needs topics with at least these partition counts: "
                    + Text.printable(missing.toString()) + "; create or enlarge them, or select others with --topics");
        }
    }

    /**
     * Adds exported schemas to a snapshot. If both clusters have used a version number, the exported versions
     * get a subject of their own. Appending them would make an unchecked schema the latest one of the subject.
     */
    static RegistrySnapshot merge(RegistrySnapshot registry, List<Schema> exported, List<String> warnings) {
        Map<String, Integer> ids = new HashMap<>();
        registry.versions().forEach(it -> ids.put(it.version() + " " + it.subject(), it.id()));
        Map<String, String> renamed = new TreeMap<>();
        Set<String> exportedVersions = new HashSet<>();
        for (Schema schema : exported) {
            SchemaVersion it = schema.version();
            exportedVersions.add(it.version() + " " + it.subject());
            if (ids.getOrDefault(it.version() + " " + it.subject(), it.id()) != it.id()) {
                renamed.putIfAbsent(it.subject(), it.subject() + ".replayed-" + it.id());
            }
        }
        renamed.forEach((from, to) -> warnings.add(
                Text.printable("both clusters have added versions to " + from + ", so the exported ones go to " + to)));
        var merged = new RegistrySnapshot(
                new ArrayList<>(registry.versions()), new HashMap<>(registry.schemas()), Map.of(), 0);
        for (Schema schema : exported) {
            SchemaVersion it = schema.version();
            String subject = renamed.getOrDefault(it.subject(), it.subject());
            List<Reference> references = schema.source().references().stream()
                    .map(used -> exportedVersions.contains(used.version() + " " + used.subject())
                            ? new Reference(
                                    used.name(), renamed.getOrDefault(used.subject(), used.subject()), used.version())
                            : used)
                    .toList();
            merged.versions().add(new SchemaVersion(subject, it.version(), it.id(), it.type(), it.deleted()));
            merged.schemas()
                    .put(it.id(), new SchemaSource(it.type(), schema.source().text(), references));
        }
        return merged;
    }

    private void replay(MillraceClient client) {
        var known = new ScheduledIds(client);
        Set<String> prepared = new HashSet<>();
        try (Producer producer =
                client.newProducer(PRODUCER.withDeliveryTimeout(timeout()).withBlockMax(timeout()))) {
            ExportFormat.read(file, schema -> {}, record -> send(producer, record), message -> {
                if (needed.containsKey(message.getTopic()) && !known.contains(message)) {
                    flush(producer); // A message that is due must not overtake the records.
                    var entry = ScheduledBackup.newBuilder().setTopic(message.getTopic());
                    if (prepared.add(message.getTopic())) {
                        store(client, entry); // An empty entry keeps new messages from getting the imported ids.
                    }
                    store(client, entry.addMessages(message));
                }
            });
            flush(producer);
        }
    }

    private static void store(MillraceClient client, ScheduledBackup.Builder messages) {
        StateEntry entry = StateEntry.newBuilder().setScheduled(messages).build();
        client.backups().importState(Bytes.wrap(entry.toByteArray()));
    }

    private void send(Producer producer, ProducerRecord record) {
        if (needed.containsKey(record.topic())) {
            var unused = producer.send(record).whenComplete((written, thrown) -> failure.compareAndSet(null, thrown));
            if (++sent % FailbackExport.ITEMS_PER_PROGRESS_LINE == 0 || failure.get() != null) {
                flush(producer);
                console.err().println("replayed " + sent + " of " + Text.records(records));
            }
        }
    }

    private void flush(Producer producer) {
        producer.flush();
        Throwable thrown = failure.get();
        if (thrown != null) {
            throw new CliException("stopped after " + producer.stats().recordsAcknowledged() + " of "
                    + Text.records(records) + ": " + thrown.getMessage() + ". " + REPEAT);
        }
    }
}
