package io.millrace.client.consumer;

import java.util.AbstractList;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Stream;

/**
 * The result of a typed poll. It repeats each access on the byte-level list, which tracks how far the application has
 * iterated. A consumer that is closed in the middle of a loop then does not commit the rest.
 */
final class TypedRecordList<K, V> extends AbstractList<TypedRecord<K, V>> {
    private final List<ConsumerRecord> polled;

    /** A deserialized prefix of {@link #polled}. */
    private final List<TypedRecord<K, V>> typed;

    TypedRecordList(List<ConsumerRecord> polled, List<TypedRecord<K, V>> typed) {
        this.polled = polled;
        this.typed = typed;
    }

    @Override
    public int size() {
        return typed.size();
    }

    @Override
    public TypedRecord<K, V> get(int index) {
        var _ = polled.get(index);
        return typed.get(index);
    }

    @Override
    public Iterator<TypedRecord<K, V>> iterator() {
        Iterator<ConsumerRecord> polledIterator = polled.iterator();
        Iterator<TypedRecord<K, V>> typedIterator = typed.iterator();
        return new Iterator<>() {
            @Override
            public boolean hasNext() {
                return polledIterator.hasNext() && typedIterator.hasNext();
            }

            @Override
            public TypedRecord<K, V> next() {
                TypedRecord<K, V> record = typedIterator.next();
                var _ = polledIterator.next();
                return record;
            }
        };
    }

    @Override
    public Stream<TypedRecord<K, V>> parallelStream() {
        var _ = polled.parallelStream();
        return typed.parallelStream();
    }

    /** Copying the list does not count as iterating over it. */
    @Override
    public Object[] toArray() {
        return typed.toArray();
    }

    /** Logging the list does not count as iterating over it. */
    @Override
    public String toString() {
        return typed.toString();
    }
}
