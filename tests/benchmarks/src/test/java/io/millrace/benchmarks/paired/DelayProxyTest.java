package io.millrace.benchmarks.paired;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class DelayProxyTest {
    private static final Duration DELAY = Duration.ofMillis(200);

    @Test
    @Timeout(value = 20, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    // A proxy that waited after each read would need 25 s.
    void delaysBothDirectionsWithoutLimitingTheBytesInFlight() throws IOException {
        InetAddress host = InetAddress.getLoopbackAddress();
        try (DelayProxy proxy = new DelayProxy();
                ServerSocket server = new ServerSocket(0, 1, host);
                Socket caller = new Socket(
                        host, proxy.forward(new InetSocketAddress(host, 0), server.getLocalSocketAddress()));
                Socket callee = server.accept()) {
            proxy.setDelay(DELAY);
            assertDelayed(caller, callee, 1);
            assertDelayed(callee, caller, 1);
            assertDelayed(caller, callee, 16 << 20);

            caller.shutdownOutput();
            assertThat(callee.getInputStream().read()).isEqualTo(-1);
        }
    }

    private static void assertDelayed(Socket from, Socket to, int size) throws IOException {
        byte[] sent = new byte[size];
        new Random(1).nextBytes(sent);
        long start = System.nanoTime();
        from.getOutputStream().write(sent);
        assertThat(Arrays.mismatch(to.getInputStream().readNBytes(size), sent)).isEqualTo(-1);
        assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(DELAY);
    }
}
