package io.millrace.requests.produce;

/**
 * The transaction of a write. The producer id and epoch are those of its batch.
 *
 * @param addPartition whether the write adds its partition to the transaction (KIP-890); if false, the client must
 *     have added it before
 */
public record TransactionalWrite(String transactionalId, boolean addPartition) {}
