package io.millrace.raft.log.segment;

import io.millrace.raft.model.Payload;

/** The offset reader for groups whose entries are commands instead of records, such as the metadata group. */
enum NoOffsetReader implements OffsetReader {
    INSTANCE;

    @Override
    public long nextOffset(Payload data, long before) {
        return before;
    }

    @Override
    public long baseOffset(Payload data) {
        return 0;
    }

    @Override
    public long maxTimestamp(Payload data) {
        return NO_TIMESTAMP;
    }
}
