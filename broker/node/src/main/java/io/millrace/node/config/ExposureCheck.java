package io.millrace.node.config;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.List;

/** The check that a broker without security listens only on loopback. It resolves host names. */
public final class ExposureCheck {
    private ExposureCheck() {}

    /** Throws an {@link InvalidSettingsException} if other machines could reach an unprotected port. */
    public static void check(BrokerSettings settings) {
        if (settings.security().enabled() || settings.security().allowInsecure()) {
            return;
        }
        List<String> exposed = exposedHosts(settings);
        if (!exposed.isEmpty()) {
            throw new InvalidSettingsException(List.of("security is off, but the broker would listen beyond loopback ("
                    + String.join(", ", exposed) + "), so any client could read, change and delete all"
                    + " data. Run `millrace security init` and use the settings that it writes, or set"
                    + " millrace.security.allow-insecure = true if the network is trusted"));
        }
    }

    /** Returns a warning for each listener of a secure broker that has no TLS. */
    public static List<String> warnings(BrokerSettings settings) {
        return settings.clientListener().named().stream()
                .filter(listener ->
                        settings.security().enabled() && !listener.security().usesTls())
                .map(listener ->
                        "millrace." + listener.key("security-protocol") + " is " + listener.security() + ", so "
                                + (listener.security().usesSasl()
                                        ? "passwords, tokens and records are not encrypted"
                                        : "records are not encrypted, and every client acts as User:ANONYMOUS")
                                + ". Allow connections to " + listener.address() + " only from a trusted network")
                .toList();
    }

    /** Describes the settings that make the broker listen on an address other than loopback. */
    public static List<String> exposedHosts(BrokerSettings settings) {
        return settings.listenAddresses().stream()
                .filter(listen -> isExposed(listen.address().host()))
                .map(listen -> "millrace." + listen.hostKey() + " is "
                        + listen.address().host())
                .distinct()
                .toList();
    }

    private static boolean isExposed(String host) {
        try {
            return !Arrays.stream(InetAddress.getAllByName(host)).allMatch(InetAddress::isLoopbackAddress);
        } catch (UnknownHostException e) {
            return false; // The broker cannot listen on it, and reports that when it checks its ports.
        }
    }
}
