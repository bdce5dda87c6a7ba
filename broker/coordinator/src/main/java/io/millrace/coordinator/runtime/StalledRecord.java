package io.millrace.coordinator.runtime;

import io.millrace.protocol.v1.StalledWrite;

/** A record whose write is failing, with the fields of {@code StalledWrite} in {@code admin.proto}. */
public record StalledRecord(
        String id, Effect.Description description, long failingMillis, String error, boolean skippable) {
    StalledWrite toProto() {
        return StalledWrite.newBuilder()
                .setId(id)
                .setKind(description.kind())
                .setOwner(description.owner())
                .setSource(description.source())
                .setTarget(description.target())
                .setFailingMillis(failingMillis)
                .setError(error)
                .setSkippable(skippable)
                .build();
    }
}
