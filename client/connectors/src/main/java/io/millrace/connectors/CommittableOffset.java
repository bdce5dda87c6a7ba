package io.millrace.connectors;

/** The position after a record. Pass it to {@link Committer} when the record and all before it are processed. */
public final class CommittableOffset {
    final PartitionProgress progress;
    final long next;

    CommittableOffset(PartitionProgress progress, long next) {
        this.progress = progress;
        this.next = next;
    }
}
