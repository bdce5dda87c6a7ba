/**
 * The Kafka APIs that find leaders, and write and read records.
 *
 * <p>An in-sync follower serves Fetch from version 11 (KIP-392), and forwards the reads that its log cannot serve.
 * Nothing else is forwarded. A broker that does not lead a partition responds with NOT_LEADER_OR_FOLLOWER and names
 * the leader (KIP-951), so a client never keeps an extra hop. The leader epoch is the partition's Raft term.
 */
@NullMarked
package io.millrace.broker.listener.kafka.records;

import org.jspecify.annotations.NullMarked;
