/**
 * The API for reading records. Start with {@code Consumer}, which reads bytes alone or in a consumer group, and
 * {@code ConsumerSettings}. {@code TypedConsumer} adds deserializers for keys and values. {@code PartitionReader}
 * fetches from one partition at explicit offsets.
 */
@NullMarked
package io.millrace.client.consumer;

import org.jspecify.annotations.NullMarked;
