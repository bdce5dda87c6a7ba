package io.millrace.coordinator.runtime;

/** A record whose write is failing, with the fields of {@code StalledWrite} in {@code admin.proto}. */
public record StalledRecord(
        String id, Effect.Description description, long failingMillis, String error, boolean skippable) {}
