package io.millrace.partition.replica.remote;

import java.io.IOException;

/** The source of an upload. */
public interface LocalBatches {
    /** Blocks and returns at least one batch, starting with the first that ends after the offset. */
    RemoteLog.Batches read(long offset) throws IOException;
}
