/**
 * The interface of a partition replica: requests ({@code PartitionCommand}), responses ({@code PartitionReply}),
 * messages from its own broker ({@code PartitionControl}), its status and its settings. {@code ReplicaSerializer}
 * encodes the messages that cross the network.
 */
@NullMarked
package io.millrace.partition.replica.api;

import org.jspecify.annotations.NullMarked;
