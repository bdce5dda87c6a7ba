package io.millrace.broker.listener.kafka.request;

/** The name that a client has sent in ApiVersions (KIP-511). It is part of the {@link ConnectionState}. */
public record ClientSoftware(String name) {}
