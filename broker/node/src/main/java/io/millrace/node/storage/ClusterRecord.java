package io.millrace.node.storage;

/** The identity and cached membership of the cluster that a data directory belongs to. */
public record ClusterRecord(ClusterIdentity identity, KnownMembers members) {}
