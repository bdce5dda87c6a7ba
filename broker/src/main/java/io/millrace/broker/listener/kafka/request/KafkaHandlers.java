package io.millrace.broker.listener.kafka.request;

import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.ApiMessage;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The table of the implemented APIs, which ApiVersions advertises. It is filled before it is shared. */
public final class KafkaHandlers {
    /** An implemented API. Both versions are inclusive. */
    public record Entry(ApiKeys key, short minVersion, short maxVersion, KafkaHandler<ApiMessage> handler) {
        public boolean serves(short version) {
            return version >= minVersion && version <= maxVersion;
        }
    }

    /** Not an EnumMap, whose array of all keys would be a tenth of the size of a connection. */
    private final Map<ApiKeys, Entry> entries = new HashMap<>(4);

    /** Adds an API. The versions are inclusive, and Kafka's message classes must support them. */
    public <T extends ApiMessage> void add(
            ApiKeys key, int minVersion, int maxVersion, Class<T> requestData, KafkaHandler<T> handler) {
        if (minVersion < key.oldestVersion() || maxVersion > key.latestVersion() || entries.containsKey(key)) {
            throw new IllegalArgumentException(key + " is already registered, or versions " + minVersion + " to "
                    + maxVersion + " are outside " + key.oldestVersion() + " to " + key.latestVersion());
        }
        KafkaHandler<ApiMessage> untyped = (data, request) -> handler.handle(requestData.cast(data), request);
        entries.put(key, new Entry(key, (short) minVersion, (short) maxVersion, untyped));
    }

    public @Nullable Entry find(ApiKeys key) {
        return entries.get(key);
    }

    public List<Entry> entries() {
        return entries.values().stream()
                .sorted(Comparator.comparing(Entry::key))
                .toList();
    }
}
