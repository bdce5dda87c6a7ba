package io.millrace.partition.replica.api;

/**
 * Specifies which replicas may serve a read, and with what consistency.
 *
 * @param anyReplica whether a follower may serve the read. A follower returns what it knows to be committed, which may
 *     lag behind the leader. It cannot know that an offset does not exist, so it redirects such reads to the leader.
 * @param linearizable whether the read must see every write acknowledged before it. The replica confirms this with a
 *     quorum first.
 * @param readCommitted whether the read stops at the last stable offset and omits aborted transactions
 * @param kafkaClient whether aborted batches are listed instead of omitted. Some Kafka clients advance only past records
 *     that they receive.
 */
public record ReadMode(boolean anyReplica, boolean linearizable, boolean readCommitted, boolean kafkaClient) {
    /** A read from the leader, up to its commit index. */
    public static final ReadMode LEADER = new ReadMode(false, false);

    private static final int ANY_REPLICA = 1;
    private static final int LINEARIZABLE = 2;
    private static final int READ_COMMITTED = 4;
    private static final int KAFKA_CLIENT = 8;

    public ReadMode(boolean anyReplica, boolean linearizable, boolean readCommitted) {
        this(anyReplica, linearizable, readCommitted, false);
    }

    /** Creates a mode that also reads the records of open and aborted transactions. */
    public ReadMode(boolean anyReplica, boolean linearizable) {
        this(anyReplica, linearizable, false);
    }

    /** Returns a read from the leader with this isolation. */
    public static ReadMode leader(boolean readCommitted) {
        return new ReadMode(false, false, readCommitted);
    }

    public ReadMode forKafkaClient() {
        return new ReadMode(anyReplica, linearizable, readCommitted, true);
    }

    public ReadMode onAnyReplica() {
        return new ReadMode(true, linearizable, readCommitted, kafkaClient);
    }

    public ReadMode asLinearizable() {
        return new ReadMode(anyReplica, true, readCommitted, kafkaClient);
    }

    /** Returns the offset at which a read in this mode ends. */
    public long endOffset(long highWatermark, long lastStableOffset) {
        return readCommitted ? lastStableOffset : highWatermark;
    }

    byte code() {
        return (byte) ((anyReplica ? ANY_REPLICA : 0)
                | (linearizable ? LINEARIZABLE : 0)
                | (readCommitted ? READ_COMMITTED : 0)
                | (kafkaClient ? KAFKA_CLIENT : 0));
    }

    static ReadMode ofCode(byte code) {
        if ((code & ~(ANY_REPLICA | LINEARIZABLE | READ_COMMITTED | KAFKA_CLIENT)) != 0) {
            throw new IllegalArgumentException("Unknown read mode code " + code);
        }
        return new ReadMode(
                (code & ANY_REPLICA) != 0,
                (code & LINEARIZABLE) != 0,
                (code & READ_COMMITTED) != 0,
                (code & KAFKA_CLIENT) != 0);
    }
}
