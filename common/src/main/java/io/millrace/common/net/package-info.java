/**
 * Netty building blocks that the client port and the replication port share. They limit what a remote party can make
 * the broker hold in memory, wait for, or log.
 *
 * <p>Code that runs on an event loop must not block: no fsync, no decompression or validation of records, and no
 * application callbacks.
 */
@NullMarked
package io.millrace.common.net;

import org.jspecify.annotations.NullMarked;
