package io.millrace.protocol.security;

import io.millrace.protocol.TopicName;

/**
 * The object of an operation. It need not exist.
 *
 * @param name the name as the caller gave it, which has not been validated; empty for the cluster
 */
public record Resource(Type type, String name) {
    public static final Resource CLUSTER = new Resource(Type.CLUSTER, "");

    /** The kinds of resources. */
    public enum Type {
        TOPIC,
        GROUP,
        CLUSTER,
        TRANSACTIONAL_ID,
        /** Stored for Kafka's tools. No request has such a resource. */
        DELEGATION_TOKEN,
        /** Stored for Kafka's tools. No request has such a resource. */
        USER,
        /** A subject of the schema registry. Kafka has no such type. */
        SUBJECT
    }

    /** Returns the resource that protects a topic. For internal topics, which all users share, it is the cluster. */
    public static Resource topic(String name) {
        return TopicName.isInternal(name) ? CLUSTER : new Resource(Type.TOPIC, name);
    }

    public static Resource group(String name) {
        return new Resource(Type.GROUP, name);
    }

    public static Resource transactionalId(String name) {
        return new Resource(Type.TRANSACTIONAL_ID, name);
    }

    public static Resource subject(String name) {
        return new Resource(Type.SUBJECT, name);
    }
}
