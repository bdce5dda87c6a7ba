package io.millrace.client.internal.consumer;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.protocol.TopicPartition;
import java.util.AbstractList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;

/**
 * What a poll gives: a list that notices how far the application has gone through it, so that a consumer that is closed in the middle does not
 * commit the rest (decision 034). In doubt it says less: those records come again.
 */
final class PolledRecords extends AbstractList<ConsumerRecord> {
    private final List<ConsumerRecord> records;
    private final Thread poller = Thread.currentThread();

    /** Begun, and not come to their end. */
    private final Queue<Loop> unfinished = new ConcurrentLinkedQueue<>();

    private volatile boolean looped;
    /** It was used in a way that does not tell how far the work has come. */
    private volatile boolean unknown;

    PolledRecords(List<ConsumerRecord> records) {
        this.records = records;
    }

    /** Of each partition with records that do not count as handled, if this thread stops reading now, the offset of the first. */
    Map<TopicPartition, Long> firstUnhandled() {
        int handled = !unknown && (looped || Thread.currentThread().equals(poller)) ? size() : 0;
        for (Loop loop : unfinished) {
            handled = Math.min(handled, loop.passed);
        }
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
        unknown = true;
        return records.get(index);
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
        Loop loop = new Loop();
        unfinished.add(loop);
        looped = true;
        return loop;
    }

    /** Its records are taken out before they are handled. */
    @Override
    public Stream<ConsumerRecord> parallelStream() {
        unknown = true;
        return records.parallelStream();
    }

    private final class Loop implements Iterator<ConsumerRecord> {
        private int given;
        /** A record is done when the loop asks whether there is another. Other threads may see less. */
        int passed;

        @Override
        public boolean hasNext() {
            passed = given;
            if (given < size()) {
                return true;
            }
            unfinished.remove(this);
            return false;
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
