package io.millrace.raft.message;

/** The outcome of an {@link Input.ReadIndex}. */
public sealed interface ReadOutcome {
    /**
     * The read may be served once this index has been applied. At some moment after the request, no later entry was
     * committed.
     */
    record Ready(long index) implements ReadOutcome {}

    /** The read was rejected. Reads have no side effects, so it may be retried on any member. */
    record Rejected(Reason reason) implements ReadOutcome {}

    /** The reason for a rejection. The codes are part of the wire format and must never change. */
    enum Reason {
        /** This member knows no leader. */
        NO_LEADER(1),
        /** The member that received the request is not the leader. */
        NOT_LEADER(2),
        /** The leader did not respond in time. */
        NO_RESPONSE(3),
        /** Too many reads are pending. */
        OVERLOADED(4);

        private final byte code;

        Reason(int code) {
            this.code = (byte) code;
        }

        public byte code() {
            return code;
        }

        /**
         * Returns the reason with the given code.
         *
         * @throws IllegalArgumentException if the code is unknown
         */
        public static Reason ofCode(byte code) {
            for (Reason reason : values()) {
                if (reason.code == code) {
                    return reason;
                }
            }
            throw new IllegalArgumentException("unknown read rejection code " + code);
        }
    }
}
