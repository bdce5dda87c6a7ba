package io.millrace.cluster.attack;

import io.millrace.testing.Await;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import javax.net.ssl.SSLException;

/** A blocking TCP connection to a loopback port. Reads time out after {@code ProcessCluster.TIMEOUT}. */
final class RawConnection implements Closeable {
    private final Socket socket;
    private final DataInputStream in;

    RawConnection(int port) throws IOException {
        this(new Socket(InetAddress.getLoopbackAddress(), port));
    }

    RawConnection(Socket socket) throws IOException {
        this.socket = socket;
        socket.setTcpNoDelay(true);
        socket.setSoTimeout((int) Await.TIMEOUT.toMillis());
        in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
    }

    /** Writes bytes, and returns false if the broker has closed the connection. */
    boolean write(byte[] bytes) throws IOException {
        try {
            socket.getOutputStream().write(bytes);
            return true;
        } catch (SocketException | SSLException closed) {
            return false;
        }
    }

    /** Writes only the 4-byte length prefix of a frame. */
    boolean writeLength(int length) throws IOException {
        return write(ByteBuffer.allocate(Integer.BYTES).putInt(length).array());
    }

    /** Writes a frame with a 4-byte length prefix. */
    boolean writeFrame(byte[] body) throws IOException {
        return write(ByteBuffer.allocate(Integer.BYTES + body.length)
                .putInt(body.length)
                .put(body)
                .array());
    }

    /**
     * Reads exactly this many bytes.
     *
     * @throws EOFException if the broker has closed or reset the connection
     */
    byte[] read(int count) throws IOException {
        byte[] bytes = new byte[count];
        try {
            in.readFully(bytes);
        } catch (SocketException | SSLException reset) {
            throw new EOFException(reset.getMessage());
        }
        return bytes;
    }

    /** Reads a frame with a 4-byte length prefix. */
    byte[] readFrame() throws IOException {
        return read(ByteBuffer.wrap(read(Integer.BYTES)).getInt());
    }

    /** Discards input until the broker closes or resets the connection. */
    void awaitClosed() throws IOException {
        try {
            while (true) {
                read(1);
            }
        } catch (EOFException expected) {
            close();
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
