/**
 * TCP connections between brokers, the liveness and routes that they yield, and the codec for Raft messages.
 *
 * <pre>
 *  any thread -- send --&gt; OutboundConnection == frames ==&gt; InboundConnection --&gt; FrameReceiver, or the next relay
 *                         SendQueue          &lt;= heartbeats = PeerListener         ReceiverRegistry
 * </pre>
 *
 * <p>Each direction has its own connections, which form an {@code OutboundLink}. {@code PeerLiveness} decides from the
 * heartbeats which brokers are alive, and routes around broken links (docs/dev/membership.md#failure-detection).
 * {@code PeerMessaging} carries actor messages. docs/dev/membership.md#peer-connections lists all limits.
 *
 * <p>In a secure cluster, {@code PeerTlsHandler} adds mutual TLS, and both ends check the broker id in the other's
 * certificate.
 */
@NullMarked
package io.millrace.raft.transport;

import org.jspecify.annotations.NullMarked;
