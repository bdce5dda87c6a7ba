package io.millrace.broker.offline;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.quorum.MetadataCodec;
import io.millrace.objectstore.ObjectStore;
import io.millrace.objectstore.ObjectStores;
import io.millrace.partition.producer.ProducerState;
import io.millrace.partition.replica.fetch.AbortReader;
import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.text.TerminalText;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.tiering.ObjectKeys;
import io.millrace.tiering.RemoteManifest;
import io.millrace.tiering.RemoteReader;
import io.millrace.tiering.StoreBrowser;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code millrace log dump}. */
@Command(
        name = "dump",
        description = {
            "Print the records of one replica, including its compacted log, or those in an object store.",
            "The last records may never have been acknowledged. If a segment is damaged,"
                    + " the records before the damage are printed, and the exit code is 1."
        })
final class LogDumpCommand implements Callable<Integer> {
    private static final long CACHE_BYTES = 16 << 20;

    private enum Format {
        JSON,
        VALUE,
        ENTRIES
    }

    private final PrintStream out;
    private final boolean outIsTerminal;
    private final PrintStream errors;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Parameters(
            paramLabel = "DIR|URL",
            description = "The replica's directory, such as data/replicas/orders-0~17, or the s3:// or file:// URL of"
                    + " a tiered topic or partition. For a directory above those, the topics' URLs are printed.")
    private String location;

    @Option(
            names = "--format",
            paramLabel = "FORMAT",
            description = "json (default; the input of 'millrace produce --from-json'), value, or entries"
                    + " (Raft entries; always used for the metadata log).")
    private Format format = Format.JSON;

    @Option(names = "--from-offset", paramLabel = "OFFSET", description = "Skip the records before this offset.")
    private long fromOffset;

    @Option(names = "--uncommitted", description = "Include the records of aborted and open transactions.")
    private boolean uncommitted;

    private long omitted;

    LogDumpCommand(PrintStream out, boolean outIsTerminal, PrintStream errors) {
        this.out = out;
        this.outIsTerminal = outIsTerminal;
        this.errors = errors;
    }

    @Override
    public Integer call() throws IOException {
        try {
            if (location.contains("://")) {
                dumpRemote();
            } else {
                dumpLocal(Path.of(location));
            }
            return 0;
        } finally {
            if (omitted > 0) {
                errors.println(
                        "Omitted " + omitted + " records of aborted or open transactions; --uncommitted prints them.");
            }
        }
    }

    private void dumpRemote() throws IOException {
        if (format == Format.ENTRIES) {
            throw new ToolException("an object store has no Raft entries; use --format json or --format value");
        }
        Matcher url = StoreBrowser.TOPIC_URL.matcher(StoreBrowser.directoryUrl(location));
        String query = location.contains("?") ? location.substring(location.indexOf('?')) : "";
        boolean isTopic = url.matches();
        try (ObjectStore store = openStore(isTopic ? url.group("store") + query : location)) {
            StoreBrowser browser = new StoreBrowser(store);
            if (!isTopic) {
                List<String> topics = browser.topicDirectories("");
                if (topics.isEmpty()) {
                    throw new ToolException(store.urlOf("") + " has no tiered topics. Check the URL");
                }
                for (String topic : topics) {
                    printEscaped(store.urlOf(topic) + query);
                }
            } else if (url.group("partition") != null) {
                dumpPartition(store, url.group("topic"), Integer.parseInt(url.group("partition")));
            } else {
                StoreBrowser.StoredTopic topic = browser.readTopic(url.group("topic"));
                for (int partition : topic.partitions().keySet()) {
                    dumpPartition(store, topic.directory(), partition);
                }
                if (!topic.partitionsWithoutManifest().isEmpty()) {
                    throw new ToolException("partitions " + topic.partitionsWithoutManifest()
                            + " have no manifest, so the dump may be incomplete");
                }
            }
        }
    }

    private static ObjectStore openStore(String url) throws IOException {
        try {
            return ObjectStores.open(url);
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private void dumpPartition(ObjectStore store, String topicDirectory, int partition) throws IOException {
        RemoteReader reader = new RemoteReader(store, CACHE_BYTES);
        String directory = ObjectKeys.partitionDirectory(topicDirectory, partition);
        RemoteManifest manifest = reader.latestOrSalvagedManifest(directory)
                .orElseThrow(() -> new ToolException(store.urlOf(directory) + " has no manifest. Check the URL"));
        long offset = Math.max(fromOffset, manifest.startOffset());
        while (offset < manifest.endOffset()) {
            RemoteLog.Batches read = reader.read(manifest, offset, Integer.MAX_VALUE);
            for (RecordBatch batch : read.slice().batches()) {
                print(batch, offset, read.isAborted().test(batch), OptionalInt.of(partition));
            }
            offset = read.slice().nextOffset();
        }
    }

    private void dumpLocal(Path directory) throws IOException {
        ReplayedReplicas replayed = replay(directory);
        replayed.damage().ifPresent(damage -> errors.println("WARNING: " + damage));
        try (OfflineLog log = OfflineLog.open(directory, replayed.take(directory))) {
            log.forEachEntry(entry -> {}); // finds damage before anything is printed
        } catch (LogCorruptedException damage) {
            try (OfflineLog prefix =
                    OfflineLog.openBefore(directory, replay(directory).take(directory), damage)) {
                dump(prefix);
            }
            throw damage;
        }
        try (OfflineLog log = OfflineLog.open(directory, replay(directory).take(directory))) {
            dump(log);
        }
    }

    private static ReplayedReplicas replay(Path replica) throws IOException {
        return new ReplayedReplicas(replica.resolve("../.."), List.of(replica));
    }

    private void dump(OfflineLog log) throws IOException {
        if (format == Format.ENTRIES || log.isMetadata()) {
            log.forEachEntry(entry -> printEscaped(describe(entry, log.isMetadata())));
            return;
        }
        ProducerState state = log.producerState();
        long first = Math.max(fromOffset, state.logStartOffset());
        AbortReader.Cursor aborts = log.abortsOf(state);
        Map<Long, Long> openFrom = state.transactions().open().stream()
                .collect(Collectors.toMap(open -> open.producerId(), open -> open.firstOffset()));
        log.forEachBatch(batch -> {
            boolean open = batch.baseOffset() >= openFrom.getOrDefault(batch.producerId(), Long.MAX_VALUE);
            print(batch, first, open || aborts.isAborted(batch), OptionalInt.empty());
        });
    }

    private void print(RecordBatch batch, long first, boolean isUncommitted, OptionalInt partition) throws IOException {
        if (batch.isControl() || batch.nextOffset() <= first) {
            return;
        } else if (isUncommitted && !uncommitted) {
            omitted += batch.recordCount();
            return;
        }
        for (StoredRecord record : batch.records()) {
            if (record.offset() >= first) {
                print(record, partition);
            }
        }
    }

    private void print(StoredRecord record, OptionalInt partition) throws IOException {
        Bytes value = Objects.requireNonNullElse(record.value(), Bytes.EMPTY);
        if (format == Format.JSON) {
            printEscaped(toJson(record, partition));
        } else if (outIsTerminal) {
            printEscaped(value.toUtf8());
        } else {
            printLine(value);
        }
    }

    private void printEscaped(String line) throws IOException {
        printLine(Bytes.utf8(TerminalText.escape(line)));
    }

    private void printLine(Bytes line) throws IOException {
        out.write(line.unsafeArray(), line.unsafeOffset(), line.size());
        out.write('\n');
        if (out.checkError()) {
            throw new IOException("cannot write to standard output, so the dump is incomplete");
        }
    }

    private static String describe(Entry entry, boolean metadata) {
        String content = entry.payload().sizeBytes() + " bytes";
        if (entry.type() == EntryType.CONFIGURATION) {
            content = MembershipCodec.decode(entry.payload()).toString();
        } else if (entry.type() == EntryType.DATA && metadata) {
            MetadataCommand command = MetadataCodec.decode(entry.payload());
            content = command instanceof MetadataCommand.ChangeSecurity
                    ? "change-security (hidden, because it may contain password hashes)"
                    : MetadataCodec.toJson(command);
        } else if (entry.type() == EntryType.DATA) {
            LogSlice batches = LogSlice.of(entry.payload());
            content += ", offsets " + batches.baseOffset() + " to " + (batches.nextOffset() - 1);
        }
        return "entry " + entry.index() + " term " + entry.term() + " " + entry.type() + " " + content;
    }

    /** Uses the field names of {@code millrace consume --format json}. */
    private static String toJson(StoredRecord record, OptionalInt partition) {
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        partition.ifPresent(number -> json.put("partition", number));
        json.put("offset", record.offset()).put("timestampMillis", record.timestampMillis());
        put(json, "key", record.key());
        put(json, "value", record.value());
        for (Header header : record.headers()) {
            put(json.withArrayProperty("headers").addObject().put("key", header.key()), "value", header.value());
        }
        return json.toString();
    }

    private static void put(ObjectNode json, String name, @Nullable Bytes bytes) {
        if (bytes == null) {
            json.putNull(name);
        } else if (Bytes.utf8(bytes.toUtf8()).equals(bytes)) {
            json.put(name, bytes.toUtf8());
        } else {
            json.put(name + "Base64", bytes.toByteArray());
        }
    }
}
