/**
 * Serialization of rare messages and journal events under stable names. A type gets its name from {@code SerialName};
 * {@code NamedCborSerializer} writes it as CBOR. Messages that carry records have a binary serializer of their own.
 */
@NullMarked
package io.millrace.common.serialization;

import org.jspecify.annotations.NullMarked;
