package io.millrace.cli.records;

import io.millrace.cli.schema.SchemaCodec;
import io.millrace.cli.support.CliException;
import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.client.common.MillraceException;
import io.millrace.schema.SchemaId;
import io.millrace.schema.WireFormat;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * A decoder that loads schemas on demand. It warns only about the first failure. Not thread-safe.
 *
 * <p>Binary data such as a big-endian number can look like a new schema id in every record. Lookups therefore pause
 * after many failures. They also pause while the registry is unavailable, because each would wait for its timeout.
 */
final class CachingDecoder implements RecordDecoder {
    static final int SCHEMAS_MAX = 1_000;
    static final int FAILURES_MAX = 100;
    static final long RETRY_NANOS = 60_000_000_000L;
    private static final int HEAP_BYTES_MAX = 32 << 20;

    private final Function<SchemaId, SchemaAdmin.Resolved> registry;
    private final Consumer<List<String>> warnings;
    private final LongSupplier nanoClock;
    private final Map<SchemaId, SchemaCodec> codecs = new LinkedHashMap<>(16, 0.75f, true);
    private final Set<SchemaId> failedIds = new HashSet<>();
    private long heapBytes;
    private long failedNanos;
    private boolean paused;
    private boolean warned;

    CachingDecoder(
            Function<SchemaId, SchemaAdmin.Resolved> registry, Consumer<List<String>> warnings, LongSupplier nanos) {
        this.registry = registry;
        this.warnings = warnings;
        this.nanoClock = nanos;
    }

    @Override
    public Optional<String> decode(WireFormat.Framed data) {
        SchemaId id = data.id();
        try {
            return Optional.ofNullable(codecs.get(id)).or(() -> load(id)).map(codec -> codec.decode(data));
        } catch (MillraceException | CliException e) {
            if (!warned) {
                warned = true;
                warnings.accept(List.of("cannot decode data with schema " + id + ": " + e.getMessage()
                        + ". Such data is printed unchanged; --raw turns decoding off"));
            }
            return Optional.empty();
        }
    }

    private Optional<SchemaCodec> load(SchemaId id) {
        if (nanoClock.getAsLong() - failedNanos >= RETRY_NANOS) {
            failedIds.clear();
            paused = false;
        }
        if (paused || failedIds.contains(id)) {
            return Optional.empty();
        }
        try {
            SchemaCodec codec = new SchemaCodec(id.number(), registry.apply(id));
            codecs.put(id, codec);
            heapBytes += codec.heapBytes();
            // The schemas of one key and one value always fit.
            var oldest = codecs.values().iterator();
            while (codecs.size() > SCHEMAS_MAX || (codecs.size() > 2 && heapBytes > HEAP_BYTES_MAX)) {
                heapBytes -= oldest.next().heapBytes();
                oldest.remove();
            }
            return Optional.of(codec);
        } catch (MillraceException | CliException e) {
            failedIds.add(id);
            failedNanos = nanoClock.getAsLong();
            paused = failedIds.size() >= FAILURES_MAX || (e instanceof MillraceException it && it.isRetriable());
            throw e;
        }
    }
}
