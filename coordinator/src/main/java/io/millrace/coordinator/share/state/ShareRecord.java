package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredShareRecord;

/** A change to one share group. {@code share_records.proto} describes the values. */
public record ShareRecord(String group, StoredShareRecord value) {}
