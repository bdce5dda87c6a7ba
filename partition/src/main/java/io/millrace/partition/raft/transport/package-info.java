/**
 * TCP connections between brokers for Raft messages, and the codec for those messages. The connections treat messages
 * as opaque frames.
 *
 * <pre>
 *  any thread -- send --&gt; outbound connection == TCP ==&gt; inbound connection --&gt; FrameReceiver of the member
 *                         the sender writes directly     one thread reads all
 * </pre>
 *
 * <p>Each direction has its own connection. Artery carries the messages while there is none, but uses several threads
 * on each side per message (decision 023).
 */
@NullMarked
package io.millrace.partition.raft.transport;

import org.jspecify.annotations.NullMarked;
