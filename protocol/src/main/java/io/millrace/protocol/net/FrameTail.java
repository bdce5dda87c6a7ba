package io.millrace.protocol.net;

import java.io.IOException;
import java.nio.channels.WritableByteChannel;

/**
 * The file-backed last part of a frame. The kernel transfers it to the socket (sendfile) without copying it into this
 * process.
 */
public interface FrameTail {
    int sizeBytes();

    /**
     * Sends as many of the remaining bytes as the socket accepts.
     *
     * @return whether all bytes have been sent
     */
    boolean sendTo(WritableByteChannel socket) throws IOException;
}
