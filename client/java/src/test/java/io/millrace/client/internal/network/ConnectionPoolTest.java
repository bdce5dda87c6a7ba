package io.millrace.client.internal.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.ManagedChannel;
import io.millrace.client.common.HostPort;
import io.millrace.client.internal.security.ClientSecurity;
import io.millrace.client.internal.util.SystemTimers;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.ProduceRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ConnectionPoolTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    /** A write that waited for the broker's memory once delayed the client's fetches by 21 s. */
    @Test
    void writesDoNotShareASocketWithOtherCalls() throws IOException {
        try (ServerSocket port = new ServerSocket(0, 2, InetAddress.getLoopbackAddress());
                SystemTimers timers = new SystemTimers(Runnable::run);
                ConnectionPool pool = new ConnectionPool(
                        ConnectionPoolTest::open, ClientSecurity.PLAINTEXT, Runnable::run, timers, 0)) {
            HostPort broker = new HostPort("127.0.0.1", port.getLocalPort());

            var write = pool.produce(broker, ProduceRequest.getDefaultInstance(), TIMEOUT);
            var fetch = pool.fetch(broker, FetchRequest.getDefaultInstance(), TIMEOUT);

            try (Socket first = port.accept();
                    Socket second = port.accept()) {
                assertThat(first.getPort()).isNotEqualTo(second.getPort());
                assertThat(write).isNotDone();
                assertThat(fetch).isNotDone();
            }
        }
    }

    private static ManagedChannel open(HostPort address) {
        return GrpcProviders.channelTo(address).usePlaintext().build();
    }
}
