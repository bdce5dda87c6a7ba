/**
 * The handlers of Kafka's requests for topics, configs, partitions, ACLs, quotas and SCRAM credentials. Start with
 * {@code AdminHandlers}. Most requests have a list of entries, each of which succeeds or fails by itself.
 *
 * <p>The API mostly takes one entry per call, so {@code EntryRunner} makes the calls and turns each failure into an
 * {@code EntryError}. Entries run concurrently, so two entries for the same resource have no defined order. A handler
 * throws {@code EntryError.Refusal} inside an entry to fail only that entry. An exception outside the runner fails the
 * whole request.
 */
@NullMarked
package io.millrace.broker.listener.kafka.admin;

import org.jspecify.annotations.NullMarked;
