package io.millrace.broker;

import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.config.HostPort;
import io.millrace.broker.storage.StartupException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;

/**
 * A startup check that reports all unavailable ports together with their settings. Akka would report only the first
 * one, with a stack trace.
 */
final class PortCheck {
    private PortCheck() {}

    static void check(BrokerSettings settings) {
        List<String> problems = new ArrayList<>();
        HostPort cluster = settings.cluster().address();
        HostPort bind = settings.cluster().bind();
        check(
                bind.host().equals(cluster.host()) ? "millrace.cluster.host" : "millrace.cluster.bind-host",
                bind.port() == cluster.port() ? "millrace.cluster.port" : "millrace.cluster.bind-port",
                bind,
                problems);
        check(
                "millrace.client.host",
                "millrace.client.port",
                settings.clientListener().address(),
                problems);
        check("millrace.http.host", "millrace.http.port", settings.http().address(), problems);
        if (!problems.isEmpty()) {
            throw new StartupException(String.join("\n", problems));
        }
    }

    private static void check(String hostSetting, String portSetting, HostPort address, List<String> problems) {
        String setting = hostSetting;
        try {
            InetAddress host = InetAddress.getByName(address.host());
            tryBind(host, 0); // fails if the address is not local
            setting = portSetting;
            tryBind(host, address.port());
        } catch (UnknownHostException e) {
            problems.add(hostSetting + ": cannot resolve host '" + address.host() + "'");
        } catch (IOException e) {
            problems.add(setting + ": cannot listen on " + address + ": " + e.getMessage());
        }
    }

    private static void tryBind(InetAddress host, int port) throws IOException {
        try (ServerSocket socket = new ServerSocket()) {
            // Like the real listeners, ignore connections in TIME_WAIT from a previous run.
            socket.setReuseAddress(true);
            socket.bind(new InetSocketAddress(host, port));
        }
    }
}
