package io.millrace.broker;

import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.HostPort;
import io.millrace.node.storage.StartupException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.UnknownHostException;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * A startup check that reports all unavailable ports together with their settings. Akka would report only the first
 * one, with a stack trace.
 */
final class PortCheck {
    private PortCheck() {}

    static void check(BrokerSettings settings) {
        Set<String> problems = new LinkedHashSet<>(); // the two cluster ports share a host
        for (BrokerSettings.ListenAddress listen : settings.listenAddresses()) {
            check("millrace." + listen.hostKey(), "millrace." + listen.portKey(), listen.address(), problems);
        }
        if (!problems.isEmpty()) {
            throw new StartupException(String.join("\n", problems));
        }
    }

    private static void check(String hostSetting, String portSetting, HostPort address, Set<String> problems) {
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
