package io.millrace.client.internal.network;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import org.jspecify.annotations.Nullable;

/**
 * The socket below an {@code SSLSocket}. On its own, that class makes one system call to write each TLS record of at
 * most 16 KiB, and two to read it. These buffers let several records share one call.
 */
final class BufferedSocket extends Socket {
    /** The size of the JDK's largest single read or write. */
    private static final int BUFFER_BYTES = 128 * 1024;

    private @Nullable InputStream in;
    private @Nullable OutputStream out;
    private volatile boolean corked;

    @Override
    public synchronized InputStream getInputStream() throws IOException {
        if (in == null) {
            in = new BufferedInputStream(super.getInputStream(), BUFFER_BYTES);
        }
        return in;
    }

    @Override
    public synchronized OutputStream getOutputStream() throws IOException {
        if (out == null) {
            out = new BufferedOutputStream(super.getOutputStream(), BUFFER_BYTES) {
                @Override
                public synchronized void flush() throws IOException {
                    if (!corked) {
                        super.flush();
                    }
                }
            };
        }
        return out;
    }

    /** Ignores the flush that follows each TLS record, until {@link #uncork}. */
    void cork() {
        corked = true;
    }

    /** Sends the buffered records. */
    void uncork() throws IOException {
        corked = false;
        getOutputStream().flush();
    }
}
