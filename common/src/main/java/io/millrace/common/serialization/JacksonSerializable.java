package io.millrace.common.serialization;

/**
 * Marker for infrequent inter-broker messages that are serialized with Jackson (CBOR). Messages that carry records have
 * their own serializer. The binding is in {@code millrace-akka.conf}. Akka provides an equivalent marker only from
 * version 2.9.
 */
public interface JacksonSerializable {}
