/**
 * Conversion of keys and values to and from bytes, for {@code TypedProducer} and {@code TypedConsumer}. {@code Serdes}
 * has the converters for byte arrays and strings, and {@code JsonSerde} uses Jackson. For another format, implement
 * {@code Serializer} and {@code Deserializer}.
 */
@NullMarked
package io.millrace.client.serialization;

import org.jspecify.annotations.NullMarked;
