package io.millrace.client;

import io.millrace.protocol.TopicPartition;
import java.util.AbstractList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import org.jspecify.annotations.Nullable;

/**
 * What a poll gives: a list that notices how far the application has gone through it, so that a consumer that is closed in the middle does not
 * commit the rest (decision 034). In doubt it says less: those records come again.
 */
final class PolledRecords extends AbstractList<ConsumerRecord> {
    private final List<ConsumerRecord> records;
    private final Thread poller = Thread.currentThread();

    /** The first that was left early, or else the last. */
    private @Nullable Loop loop;
    /** The index that was asked for last: a loop over indexes does not tell its end. */
    private int lookedAt;

    PolledRecords(List<ConsumerRecord> records) {
        this.records = records;
        this.lookedAt = records.size();
    }

    /** Of each partition with records that do not count as handled, if this thread stops reading now, the offset of the first. */
    Map<TopicPartition, Long> firstUnhandled() {
        Loop known = loop;
        int withoutLoop = Thread.currentThread().equals(poller) ? size() : 0;
        int handled = Math.min(lookedAt, known == null ? withoutLoop : known.passed);
        Map<TopicPartition, Long> first = new HashMap<>();
        records.subList(handled, size()).forEach(record -> first.putIfAbsent(record.partition(), record.offset()));
        return first;
    }

    @Override
    public int size() {
        return records.size();
    }

    @Override
    public ConsumerRecord get(int index) {
        ConsumerRecord record = records.get(index);
        lookedAt = index;
        return record;
    }

    /** A copy is no loop. */
    @Override
    public Object[] toArray() {
        return records.toArray();
    }

    /** Nor is a line in a log. */
    @Override
    public String toString() {
        return records.toString();
    }

    @Override
    public Iterator<ConsumerRecord> iterator() {
        Loop next = new Loop();
        if (loop == null || loop.passed == size()) {
            loop = next;
        }
        return next;
    }

    private final class Loop implements Iterator<ConsumerRecord> {
        private int given;
        /** A record is done when the loop asks whether there is another. */
        int passed;

        @Override
        public boolean hasNext() {
            passed = given;
            return given < size();
        }

        @Override
        public ConsumerRecord next() {
            if (given == size()) {
                throw new NoSuchElementException();
            }
            return records.get(given++);
        }
    }
}
