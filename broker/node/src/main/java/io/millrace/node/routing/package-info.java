/**
 * The routing of requests to partition leaders, and of responses back to their callers.
 *
 * <pre>
 *  client API
 *      │
 *  PartitionGateway      admission control by bytes and requests
 *      │
 *  RequestRouter         a few actors, each partition always on the same one; tracks requests by correlation id
 *      │   ├── command ──▶ the leader's PartitionActor, local or remote
 *      │   ◀── PartitionReply
 *      ▼ reads
 *  LeaderView
 *      ▲ writes
 *  LeaderDirectory       one actor
 *      ◀── LeaderObserved from local replicas
 *      ◀─▶ the directories of other brokers, each announcing its local leaders
 *      ◀── the live brokers, from PeerMessaging
 * </pre>
 *
 * <p>This path does not use {@code ask}, which would cost an actor and, from Java, often a thread per request. Each
 * request ends by its deadline in exactly one of three ways: it got a response, it was definitely not applied, or it
 * may have been applied ({@link io.millrace.errors.RequestError.OutcomeUnknown}). Only requests that were definitely not
 * applied, or that are safe to repeat, are retried.
 *
 * <p>Requests for one partition reach its leader in the order in which the gateway received them. While one of them
 * waits for a leader, all later ones wait too.
 */
@NullMarked
package io.millrace.node.routing;

import org.jspecify.annotations.NullMarked;
