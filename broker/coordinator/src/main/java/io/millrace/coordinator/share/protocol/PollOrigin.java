package io.millrace.coordinator.share.protocol;

import com.google.common.hash.Hashing;
import java.nio.charset.StandardCharsets;

/**
 * The connection of a poll, as a part of its request id. Each lease stores that id anyway, so a coordinator can
 * attribute leases to workers without any state for each poll. The id of a poll needs few random bits, because it only
 * distinguishes the requests of one member, and only the repetitions of a poll share a member id.
 *
 * @param hostHash a hash of the worker's IP address
 */
public record PollOrigin(int hostHash, int port) implements Comparable<PollOrigin> {
    public static PollOrigin of(String host, int port) {
        return new PollOrigin(
                Hashing.murmur3_32_fixed()
                        .hashString(host, StandardCharsets.UTF_8)
                        .asInt(),
                port);
    }

    public static PollOrigin ofRequest(long requestId) {
        return new PollOrigin((int) (requestId >>> 16), (int) requestId & 0xFFFF);
    }

    /**
     * Returns the id of a request from this connection, which is never 0. The random bits are the highest ones, because
     * ids that are close together count as those of one stream.
     */
    public long requestId(int random) {
        return ((long) (random | 1) << 48) | (Integer.toUnsignedLong(hostHash) << 16) | port;
    }

    /** Returns an id that names this connection, but that none of its requests has, because its random bits are even. */
    public long idOfNoRequest() {
        return requestId(0) + (1L << 48);
    }

    @Override
    public int compareTo(PollOrigin other) {
        return Long.compare(requestId(0), other.requestId(0));
    }
}
