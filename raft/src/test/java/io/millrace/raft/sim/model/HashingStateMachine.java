package io.millrace.raft.sim.model;

import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import io.millrace.raft.sim.environment.Hashing;
import io.millrace.raft.snapshot.StateMachine;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** A state machine whose state is a hash of all applied payloads. It can also drive a production state machine. */
public final class HashingStateMachine implements ObservableStateMachine {
    private static final int HEADER_BYTES = 2 * Long.BYTES;

    private final @Nullable StateMachine inner;
    private long appliedIndex;
    private long payloads;

    public HashingStateMachine() {
        this.inner = null;
    }

    /** @param inner also applies every entry, and its state becomes part of every snapshot */
    public HashingStateMachine(StateMachine inner) {
        this.inner = inner;
    }

    @Override
    public void apply(Entry entry) {
        if (entry.index() != appliedIndex + 1) {
            throw new IllegalStateException("applied " + entry.index() + " after " + appliedIndex);
        }
        appliedIndex = entry.index();
        if (entry.type() == EntryType.DATA) {
            payloads = Hashing.mix(payloads, Hashing.content(entry));
        }
        if (inner != null) {
            inner.apply(entry);
        }
    }

    @Override
    public Payload snapshot() {
        Payload innerState = inner == null ? Payload.EMPTY : inner.snapshot();
        return Payload.wrap(ByteBuffer.allocate(HEADER_BYTES + innerState.sizeBytes())
                .putLong(appliedIndex)
                .putLong(payloads)
                .put(innerState.toByteArray())
                .array());
    }

    @Override
    public void restore(Payload snapshot) {
        ByteBuffer bytes = ByteBuffer.wrap(snapshot.toByteArray());
        appliedIndex = bytes.getLong();
        payloads = bytes.getLong();
        if (inner != null) {
            inner.restore(innerState(snapshot));
        }
    }

    /** Returns the inner state machine's part of a result of {@link #snapshot}. */
    public static Payload innerState(Payload snapshot) {
        return snapshot.slice(HEADER_BYTES, snapshot.sizeBytes() - HEADER_BYTES);
    }

    @Override
    public long appliedIndex() {
        return appliedIndex;
    }

    /** Returns the hash of the payloads. The inner state is derived from them, and is compared in every snapshot. */
    @Override
    public long hash() {
        return payloads;
    }
}
