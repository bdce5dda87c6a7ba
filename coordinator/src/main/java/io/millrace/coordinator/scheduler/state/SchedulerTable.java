package io.millrace.coordinator.scheduler.state;

import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;

/** The durable state of one scheduler. It remembers a limited history of messages and requests. Not thread-safe. */
public final class SchedulerTable {
    private static final int IDS_PER_KEY = 256;
    private static final long RETRY_WINDOW_MILLIS = 3_600_000;
    private static final HexFormat HEX = HexFormat.of();

    // The checkpoint keys, in order: the counters, blocks of messages by topic and id, and requests by their first id.
    private static final String COUNTERS = "c";
    private static final String MESSAGES = "m";
    private static final String REQUESTS = "r";

    private final int historyMax;
    private final NavigableSet<IndexEntry> entries = new TreeSet<>(IndexEntry.BY_ID);
    private final NavigableSet<IndexEntry> finished =
            new TreeSet<>(Comparator.comparingLong(IndexEntry::number).thenComparingLong(IndexEntry::id));
    private final NavigableMap<Long, SchedulerRecord.Request> requests = new TreeMap<>();
    private final Map<UUID, SchedulerRecord.Request> requestsByKey = new HashMap<>();
    private final Map<String, NavigableSet<Long>> requestsByAccount = new TreeMap<>();
    private SchedulerRecord.PayloadRange payloads = new SchedulerRecord.PayloadRange(0, 0, 0);
    private long lastId;
    private long lastNumber;

    /** @param historyMax the number of finished messages, and of requests, to remember */
    public SchedulerTable(int historyMax) {
        this.historyMax = historyMax;
    }

    public void apply(SchedulerRecord record) {
        if (record instanceof SchedulerRecord.Entries it) {
            it.entries().forEach(this::put);
        } else if (record instanceof SchedulerRecord.Request it) {
            // A checkpoint repeats known requests.
            if (requests.putIfAbsent(it.firstId(), it) != null) {
                return;
            }
            requestsByKey.put(it.key(), it);
            requestsByAccount
                    .computeIfAbsent(it.account(), account -> new TreeSet<>())
                    .add(it.firstId());
            if (requests.size() > historyMax) {
                forgetRequest(it.acceptedMillis());
            }
        } else if (record instanceof SchedulerRecord.Counters it) {
            lastId = Math.max(lastId, it.lastId());
            lastNumber = Math.max(lastNumber, it.lastNumber());
        } else if (record instanceof SchedulerRecord.PayloadRange it) {
            payloads = it;
        } else {
            after(((SchedulerRecord.TopicDeleted) record).topicId(), 0)
                    .removeIf(entry -> !entry.status().isFinished());
        }
    }

    /** Forgets the oldest request. If that may still be retried, the principal with the most loses its oldest one. */
    private void forgetRequest(long clusterMillis) {
        long id = clusterMillis - requests.firstEntry().getValue().acceptedMillis() > RETRY_WINDOW_MILLIS
                ? requests.firstKey()
                : Collections.max(requestsByAccount.values(), Comparator.comparingInt(Set::size))
                        .first();
        SchedulerRecord.Request request = Objects.requireNonNull(requests.remove(id));
        requestsByKey.remove(request.key(), request);
        Objects.requireNonNull(requestsByAccount.get(request.account())).remove(id);
        requestsByAccount.remove(request.account(), Set.of());
    }

    void put(IndexEntry entry) {
        if (!entries.add(entry)) {
            entries.remove(entry);
            entries.add(entry);
        }
        lastId = Math.max(lastId, entry.id());
        lastNumber = Math.max(lastNumber, entry.number());
        if (entry.status().isFinished() && finished.add(entry) && finished.size() > historyMax) {
            entries.remove(finished.pollFirst());
        }
    }

    Optional<IndexEntry> find(long topicId, long id) {
        return Optional.ofNullable(entries.ceiling(IndexEntry.probe(topicId, id)))
                .filter(entry -> entry.topicId() == topicId && entry.id() == id);
    }

    Iterable<IndexEntry> all() {
        return entries;
    }

    /** Returns a view of a topic's entries with higher ids. */
    NavigableSet<IndexEntry> after(long topicId, long id) {
        return entries.subSet(IndexEntry.probe(topicId, id), false, IndexEntry.probe(topicId, Long.MAX_VALUE), true);
    }

    Optional<SchedulerRecord.Request> request(UUID key) {
        return Optional.ofNullable(requestsByKey.get(key));
    }

    SchedulerRecord.PayloadRange payloads() {
        return payloads;
    }

    SchedulerRecord counters() {
        return new SchedulerRecord.Counters(lastId, lastNumber);
    }

    long nextId() {
        return lastId + 1;
    }

    long nextNumber() {
        return lastNumber + 1;
    }

    Optional<String> keyAfter(String key) {
        if (key.isEmpty()) {
            return Optional.of(COUNTERS);
        } else if (key.startsWith(REQUESTS)) {
            return requestKeyAfter(field(key, 0));
        }
        IndexEntry next = entries.ceiling(key.equals(COUNTERS) ? IndexEntry.probe(0, 0) : blockEnd(key));
        return next == null
                ? requestKeyAfter(0)
                : Optional.of(MESSAGES
                        + HEX.toHexDigits(next.topicId())
                        + HEX.toHexDigits(next.id() - next.id() % IDS_PER_KEY));
    }

    List<SchedulerRecord> snapshot(String key) {
        if (key.equals(COUNTERS)) {
            return List.of(counters(), payloads);
        } else if (key.startsWith(REQUESTS)) {
            return List.of(Objects.requireNonNull(requests.get(field(key, 0))));
        }
        IndexEntry start = IndexEntry.probe(field(key, 0), field(key, 1));
        return List.of(new SchedulerRecord.Entries(List.copyOf(entries.subSet(start, blockEnd(key)))));
    }

    private Optional<String> requestKeyAfter(long firstId) {
        return Optional.ofNullable(requests.higherKey(firstId)).map(id -> REQUESTS + HEX.toHexDigits(id));
    }

    private static IndexEntry blockEnd(String key) {
        return IndexEntry.probe(field(key, 0), field(key, 1) + IDS_PER_KEY);
    }

    private static long field(String key, int index) {
        return HexFormat.fromHexDigitsToLong(key, 1 + 16 * index, 17 + 16 * index);
    }
}
