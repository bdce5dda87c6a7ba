package io.millrace.broker.data;

/** What a data directory records about the cluster that it belongs to. */
public record ClusterRecord(ClusterIdentity identity, KnownMembers members) {}
