/**
 * TCP connections between brokers for Raft messages, and the codec for those messages. The connections treat messages
 * as opaque frames.
 *
 * <pre>
 *  any thread -- send --&gt; OutboundConnection == TCP ==&gt; InboundConnection --&gt; FrameReceiver of the member
 *                         queue, written by Netty       admitted by            bounded by
 *                                                       PeerListener           ReceiverRegistry
 * </pre>
 *
 * <p>Each direction has its own connection. Artery carries the messages while there is none, but uses several threads
 * on each side per message. {@code ArterySendWindows} bounds the bytes in its queues. Decision 023 lists all limits.
 *
 * <p>In a secure cluster, {@code PeerTlsHandler} adds mutual TLS, and both ends check that the broker id in the other's
 * certificate is the id of the member that they expect.
 */
@NullMarked
package io.millrace.partition.raft.transport;

import org.jspecify.annotations.NullMarked;
