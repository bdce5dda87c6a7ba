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
 * The list that a poll returns. It tracks how far the application has iterated, so that a consumer that is closed
 * mid-loop does not commit the remaining records. When in doubt it counts records as unhandled, and they
 * are delivered again.
 */
final class PolledRecords extends AbstractList<ConsumerRecord> {
    private final List<ConsumerRecord> records;
    private final Thread poller = Thread.currentThread();

    /** The iterators that were created and have not reached the end. */
    private final Queue<TrackingIterator> unfinished = new ConcurrentLinkedQueue<>();

    private volatile boolean iterated;
    /** Whether the list was accessed in a way that does not reveal the application's progress. */
    private volatile boolean progressUnknown;

    PolledRecords(List<ConsumerRecord> records) {
        this.records = records;
    }

    /**
     * Returns the first unhandled offset of each partition that has one, assuming that the current thread stops reading
     * now.
     */
    Map<TopicPartition, Long> firstUnhandled() {
        int handled = !progressUnknown && (iterated || Thread.currentThread().equals(poller)) ? size() : 0;
        for (TrackingIterator iterator : unfinished) {
            handled = Math.min(handled, iterator.handledCount);
        }
        Map<TopicPartition, Long> first = new HashMap<>();
        records.subList(handled, size()).forEach(record -> first.putIfAbsent(record.topicPartition(), record.offset()));
        return first;
    }

    @Override
    public int size() {
        return records.size();
    }

    @Override
    public ConsumerRecord get(int index) {
        progressUnknown = true;
        return records.get(index);
    }

    /** Copying the list does not count as iterating. */
    @Override
    public Object[] toArray() {
        return records.toArray();
    }

    /** Logging the list does not count as iterating. */
    @Override
    public String toString() {
        return records.toString();
    }

    @Override
    public Iterator<ConsumerRecord> iterator() {
        TrackingIterator iterator = new TrackingIterator();
        unfinished.add(iterator);
        iterated = true;
        return iterator;
    }

    /** A parallel stream takes records before it handles them, so progress becomes unknown. */
    @Override
    public Stream<ConsumerRecord> parallelStream() {
        progressUnknown = true;
        return records.parallelStream();
    }

    private final class TrackingIterator implements Iterator<ConsumerRecord> {
        private int returned;
        /**
         * The number of handled records. A record counts once {@code hasNext} is called after it. Other threads may see
         * a stale, lower value.
         */
        int handledCount;

        @Override
        public boolean hasNext() {
            handledCount = returned;
            if (returned < size()) {
                return true;
            }
            unfinished.remove(this);
            return false;
        }

        @Override
        public ConsumerRecord next() {
            if (returned == size()) {
                throw new NoSuchElementException();
            }
            return records.get(returned++);
        }
    }
}
