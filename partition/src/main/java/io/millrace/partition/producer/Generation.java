package io.millrace.partition.producer;

/**
 * The identity of one attempt to change a partition's remote log. It is part of every key that the attempt writes, so
 * no object is ever overwritten. Committed generations increase in the order of the log.
 *
 * @param sequence counts the attempts of the leader of this term
 */
public record Generation(long term, long sequence) implements Comparable<Generation> {
    @Override
    public int compareTo(Generation other) {
        return term != other.term ? Long.compare(term, other.term) : Long.compare(sequence, other.sequence);
    }
}
