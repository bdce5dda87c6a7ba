/**
 * The implementation of {@code Consumer} and {@code PartitionReader}. Not part of the API. Start with
 * {@code DefaultConsumer}.
 *
 * <p>Each partition has its own {@code PartitionFetcher}, with one fetch in flight and a bounded prefetch buffer. A
 * partition that is leaderless, paused or slow therefore delays no other. A full buffer stops fetching, which provides
 * back-pressure. The thread that takes the records decodes their batches.
 *
 * <p>{@code GroupMember} runs the group protocol on the client's threads. {@code ConsumerCoordinator} applies its
 * results on the polling thread, calls the rebalance listener, and commits the progress that {@code
 * HandledOffsetTracker} tracks.
 */
@NullMarked
package io.millrace.client.internal.consumer;

import org.jspecify.annotations.NullMarked;
