package io.millrace.coordinator.runtime;

import com.google.protobuf.Message;

/**
 * A record of a coordinator's log.
 *
 * @param key names the state that the value changes, such as a group
 */
public record KeyedRecord<M extends Message>(String key, M value) {}
