package io.millrace.coordinator.schema;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.schema.SchemaLookup.Entry;
import io.millrace.coordinator.schema.SchemaLookup.Status;
import io.millrace.coordinator.schema.SchemaSource.SchemaKey;
import io.millrace.schema.SchemaId;
import org.junit.jupiter.api.Test;

class SchemaCacheTest {
    @Test
    void onlyTheLatestEntriesThatFitIntoTheBudgetStayWhenTheHeapIsShort() {
        SchemaCache cache = new SchemaCache(2_500, 100_000);
        for (int id = 1; id <= 10; id++) {
            cache.put(key(id), new Entry(Status.REGISTERED, null, id == 10 ? 50_000 : 1_000));
        }
        assertThat(cache.get(key(1))).isPresent();
        assertThat(cache.keys()).hasSize(10);

        cache.shrink();
        assertThat(cache.keys()).containsExactlyInAnyOrder(key(1), key(9));
    }

    private static SchemaKey key(int id) {
        return new SchemaKey(SchemaId.of(id), "");
    }
}
