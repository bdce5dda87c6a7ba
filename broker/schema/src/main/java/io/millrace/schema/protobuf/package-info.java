/**
 * Protocol Buffers, with protobuf-java's descriptors as the model. Start with {@code ProtobufSchema}. Text passes
 * through {@code ProtoSource}, {@code DescriptorBuilder} and {@code Linker}, and {@code ProtoPrinter} writes it.
 */
@NullMarked
package io.millrace.schema.protobuf;

import org.jspecify.annotations.NullMarked;
