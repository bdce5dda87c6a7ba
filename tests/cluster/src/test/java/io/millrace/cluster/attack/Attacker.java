package io.millrace.cluster.attack;

import static io.millrace.cluster.attack.AttackedCluster.REPLICATED;
import static io.millrace.cluster.attack.AttackedCluster.VICTIM;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The connections of one attack. It checks that the broker accepts each client handshake, so that the input that
 * follows reaches the code under test. Closing it closes all connections.
 */
final class Attacker implements Closeable {
    private final AttackedCluster cluster;
    private final List<RawConnection> connections = new ArrayList<>();

    Attacker(AttackedCluster cluster) {
        this.cluster = cluster;
    }

    private RawConnection connect(int port) throws IOException {
        RawConnection connection = new RawConnection(port);
        connections.add(connection);
        return connection;
    }

    /** Connects to the client port without sending anything. */
    RawConnection client(int broker) throws IOException {
        return connect(cluster.processes().clientPort(broker));
    }

    /** Connects to the victim's HTTP port. */
    RawConnection http() throws IOException {
        return connect(cluster.processes().httpPort(VICTIM));
    }

    /** Sends an HTTP/1.1 request and returns the status code of the response. */
    static int http(RawConnection connection, String methodAndPath, byte[] body, String... headers) throws IOException {
        ByteArrayOutputStream request = new ByteArrayOutputStream();
        request.writeBytes("%s HTTP/1.1\r\n%s\r\nContent-Length: %d\r\n\r\n"
                .formatted(methodAndPath, String.join("\r\n", headers), body.length)
                .getBytes(US_ASCII));
        request.writeBytes(body);
        connection.write(request.toByteArray());
        assertThat(new String(connection.read(9), US_ASCII)).isEqualTo("HTTP/1.1 ");
        return Integer.parseInt(new String(connection.read(3), US_ASCII));
    }

    GrpcConnection grpc(int broker) throws IOException {
        return new GrpcConnection(client(broker));
    }

    String clusterId() {
        return cluster.page(VICTIM, "/api/v1/brokers").path("clusterId").asText();
    }

    /** Connects to the replication port without sending anything. */
    RawConnection replication(int broker) throws IOException {
        return connect(cluster.processes().replicationPort(broker));
    }

    /**
     * Sends the victim a handshake that claims to be from another broker, followed by more bytes. One write carries both,
     * because the victim closes this connection when the real broker reconnects.
     */
    RawConnection peer(String clusterId, byte[] more) throws IOException {
        ByteArrayOutputStream handshake = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(handshake);
        out.writeBytes("MRL2");
        out.writeInt(clusterId.length());
        out.writeBytes(clusterId);
        out.writeInt(AttackedCluster.IMPATIENT);
        out.writeLong(4711); // boot id
        out.writeInt("127.0.0.1".length());
        out.writeBytes("127.0.0.1");
        out.writeInt(cluster.processes().replicationPort(AttackedCluster.IMPATIENT));
        out.writeInt(VICTIM);
        out.writeByte(1); // the main connection
        RawConnection connection = replication(VICTIM);
        connection.write(ByteBuffer.allocate(Integer.BYTES + handshake.size() + more.length)
                .putInt(handshake.size())
                .put(handshake.toByteArray())
                .put(more)
                .array());
        return connection;
    }

    /** Sends a message to the victim's replica of the replicated partition, on a new connection. */
    RawConnection sendRaftMessage(String clusterId, byte[] message) throws IOException {
        long topicId = cluster.page(VICTIM, "/api/v1/topics/" + REPLICATED)
                .at("/topic/id")
                .asLong();
        int frameBytes = 3 * Integer.BYTES + 1 + Long.BYTES + message.length;
        return peer(
                clusterId,
                ByteBuffer.allocate(Integer.BYTES + frameBytes)
                        .putInt(frameBytes)
                        .putInt(AttackedCluster.IMPATIENT)
                        .putInt(VICTIM)
                        .put((byte) 0) // relays
                        .putLong(topicId)
                        .putInt(0) // partition
                        .put(message)
                        .array());
    }

    /** Encodes a vote request to the victim. It claims a leadership transfer, so that a leader does not ignore it. */
    static byte[] voteRequest(int from, long term) {
        return ByteBuffer.allocate(34)
                .put((byte) 4)
                .putInt(from)
                .putInt(VICTIM)
                .putLong(term)
                .putLong(0) // last index
                .putLong(0) // last term
                .put((byte) 1)
                .array();
    }

    @Override
    public void close() throws IOException {
        for (RawConnection connection : connections) {
            connection.close();
        }
    }
}
