package io.millrace.controller.balance;

import io.millrace.protocol.PartitionKey;
import java.util.List;

/**
 * The changes in a broker's load since its previous update. An update without changes confirms the known load.
 *
 * @param sequence one more than that of the previous update
 * @param complete whether {@code changed} has all partitions, so that no earlier update is needed
 * @param removed the partitions that the broker no longer leads
 */
public record LoadUpdate(long sequence, boolean complete, BrokerLoad changed, List<PartitionKey> removed) {}
