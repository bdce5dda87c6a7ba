package io.millrace.raft.transport;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;

/**
 * One run of a broker, and the advertised address of its replication port.
 *
 * @param bootId a random number that the broker chooses at every start
 */
public record PeerId(int brokerId, long bootId, String host, int port) {
    private static final int HOST_CHARS_MAX = 255;

    /** @throws IllegalArgumentException if the id or the address is invalid */
    public PeerId {
        if (brokerId < 0 || host.isEmpty() || host.length() > HOST_CHARS_MAX || port < 0 || port > 65_535) {
            throw new IllegalArgumentException("Invalid broker id or replication address");
        }
    }

    InetSocketAddress address() {
        return InetSocketAddress.createUnresolved(host, port);
    }

    int sizeBound() {
        return 20 + 3 * host.length();
    }

    void write(ByteBuffer to) {
        LengthPrefixed.putString(to.putInt(brokerId).putLong(bootId), host);
        to.putInt(port);
    }

    static PeerId read(ByteBuffer from) {
        return new PeerId(from.getInt(), from.getLong(), LengthPrefixed.getString(from), from.getInt());
    }
}
