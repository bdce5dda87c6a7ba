package io.millrace.connectors;

import io.millrace.client.consumer.TypedRecord;

/** A record, and the offset that marks it as processed. */
public record CommittableMessage<K, V>(TypedRecord<K, V> record, CommittableOffset committableOffset) {}
