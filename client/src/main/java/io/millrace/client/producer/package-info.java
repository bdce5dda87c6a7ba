/**
 * The API for writing records. Start with {@code Producer}, which sends bytes, and {@code ProducerSettings}.
 * {@code TypedProducer} adds serializers for keys and values.
 */
@NullMarked
package io.millrace.client.producer;

import org.jspecify.annotations.NullMarked;
