package io.millrace.raft.sim.environment;

import io.millrace.raft.model.Entry;

/** Hash functions whose results are the same in every JVM, unlike {@link Object#hashCode()} of an enum. */
public final class Hashing {
    private Hashing() {}

    public static long mix(long hash, long value) {
        long mixed = (hash ^ value) * 0x9E3779B97F4A7C15L;
        mixed = (mixed ^ (mixed >>> 29)) * 0xBF58476D1CE4E5B9L;
        return mixed ^ (mixed >>> 32);
    }

    /** Returns the hash of the log up to this entry, given the hash of the log before it. */
    public static long chain(long before, Entry entry) {
        return mix(
                mix(mix(mix(before, entry.index()), entry.term()), entry.type().code()), content(entry));
    }

    public static long content(Entry entry) {
        return mix(entry.payload().sizeBytes(), entry.payload().hashCode());
    }
}
