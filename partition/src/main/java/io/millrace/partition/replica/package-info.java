/**
 * A partition's replica: the actor that turns a Raft log into a log of records with offsets.
 *
 * <pre>
 *           PartitionCommand                    RaftCommand
 *   caller -----------------&gt; PartitionActor --------------&gt; RaftActor
 *          &lt;-----------------                &lt;--------------
 *           PartitionReply                      RaftEvent
 * </pre>
 *
 * <p>Start reading at {@code PartitionActor}, which routes messages, and {@code RaftEventHandler}, which follows the
 * log. This package also holds retention, reassignment and leadership transfer. The subpackages hold the messages
 * ({@code api}), the write path ({@code produce}), the read path ({@code fetch}) and the loading of producer state
 * ({@code replay}).
 */
@NullMarked
package io.millrace.partition.replica;

import org.jspecify.annotations.NullMarked;
