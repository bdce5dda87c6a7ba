package io.millrace.protocol;

/** What partitions and idempotent producers have to agree on (KIP-98; docs/decisions/009). */
public final class Idempotence {
    /**
     * A partition remembers so many batches of each producer, the latest. So many may be on their way at once: whichever of them is
     * sent again is answered with the offset that it has already.
     */
    public static final int REMEMBERED_BATCHES = 16;

    private Idempotence() {}
}
