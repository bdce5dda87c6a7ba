package io.millrace.cli.records;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.Bytes;
import io.millrace.schema.SchemaId;
import io.millrace.schema.WireFormat;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class CachingDecoderTest {
    private final List<Integer> lookups = new ArrayList<>();
    private final List<String> warnings = new ArrayList<>();
    private @Nullable ErrorCode error;
    private long nanos;
    private final RecordDecoder decoder = new CachingDecoder(this::lookUp, warnings::addAll, () -> nanos);

    private SchemaAdmin.Resolved lookUp(SchemaId id) {
        lookups.add(id.number());
        if (error != null) {
            throw new MillraceException(error, "failed", Map.of());
        }
        return new SchemaAdmin.Resolved(new SchemaSource(SchemaSource.Type.AVRO, "\"int\"", List.of()), List.of());
    }

    private Optional<String> decode(int id) {
        return decoder.decode(new WireFormat.Framed(SchemaId.of(id), null, Bytes.wrap(new byte[] {14})));
    }

    @Test
    void evictsTheLeastRecentlyUsedSchema() {
        for (int id = 2; id <= CachingDecoder.SCHEMAS_MAX + 1; id++) {
            assertThat(decode(id)).contains("7").isEqualTo(decode(1));
        }
        decode(2);
        assertThat(lookups).containsOnlyOnce(1).endsWith(2);
    }

    @Test
    void binaryDataCausesFewLookupsAndOneWarning() {
        error = ErrorCode.SCHEMA_ERROR;
        IntStream.range(0, 1_000).forEach(i -> assertThat(decode(i / 2)).isEmpty());
        assertThat(lookups).hasSize(CachingDecoder.FAILURES_MAX).doesNotHaveDuplicates();
        assertThat(warnings).hasSize(1);
    }

    @Test
    void outagePausesOnlyNewLookups() {
        decode(1);
        error = ErrorCode.COORDINATOR_UNAVAILABLE;
        decode(2);
        error = null;
        assertThat(decode(3)).isEmpty();
        assertThat(decode(1)).isPresent();
        nanos += CachingDecoder.RETRY_NANOS;
        assertThat(decode(2)).isPresent();
    }
}
