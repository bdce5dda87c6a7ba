/**
 * The handlers of Kafka's requests for share groups (KIP-932). They translate to the share API, so Kafka's consumers
 * and Millrace's own can be members of one group. Any broker serves any group and partition. Subscriptions and share
 * sessions end with their connection. Leases belong to the share coordinator, which releases those of an ended session.
 *
 * <p>Kafka's acquisition lock is a lease here, and its acknowledgement is a settlement. A member has one session on
 * each broker that it fetches from. The end of a session releases only the leases that were acquired through it.
 */
@NullMarked
package io.millrace.broker.listener.kafka.share;

import org.jspecify.annotations.NullMarked;
