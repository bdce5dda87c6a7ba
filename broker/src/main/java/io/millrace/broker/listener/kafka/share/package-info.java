/**
 * The handlers of Kafka's requests for share groups (KIP-932). They translate to the share API, so Kafka's consumers
 * and Millrace's own can be members of one group. Any broker serves any group and partition. Subscriptions and share
 * sessions end with their connection. Leases belong to the share coordinator, which releases those of an ended session.
 */
@NullMarked
package io.millrace.broker.listener.kafka.share;

import org.jspecify.annotations.NullMarked;
