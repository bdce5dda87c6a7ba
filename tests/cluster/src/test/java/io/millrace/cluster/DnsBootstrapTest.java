package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.testing.Await;
import io.millrace.testing.Ports;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests of cluster bootstrap through DNS discovery, with real processes and a real DNS server. */
@Order(3) // long tests start early; see junit-platform.properties
@Tag("full")
class DnsBootstrapTest {
    private static final int BROKERS = 3;

    /**
     * DNS initially gives inconsistent results: brokers 2 and 3, which form a majority, do not see broker 1. Brokers 1
     * and 2 therefore both try to bootstrap the cluster.
     */
    @Test
    @EnabledOnOs(value = OS.LINUX, disabledReason = "other systems have only 127.0.0.1 on loopback")
    void inconsistentDnsResultsBootstrapOneCluster(@TempDir Path directory) throws Exception {
        int port = Ports.reserveOne();
        try (NameServer dns = new NameServer();
                ProcessCluster cluster = ProcessCluster.onOneHttpPort(
                        directory,
                        BROKERS,
                        port,
                        id -> dnsSettings(dns, (id == 1 ? "all.test:" : "late.test:") + port))) {
            dns.setAddresses("all.test", "127.0.0.1", "127.0.0.2", "127.0.0.3");
            dns.setAddresses("late.test", "127.0.0.2", "127.0.0.3");
            for (int id = 1; id <= BROKERS; id++) {
                cluster.start(id);
            }
            Await.until(
                    "a broker has bootstrapped a cluster",
                    () -> members(cluster, 1).size() > 0 || members(cluster, 2).size() > 0);
            dns.setAddresses("late.test", "127.0.0.1", "127.0.0.2", "127.0.0.3");
            awaitOneCluster(cluster);

            // The broker with the lowest address restarts and must rejoin the existing cluster.
            cluster.kill(1);
            cluster.start(1);
            awaitOneCluster(cluster);
        }
    }

    @Test
    void brokersAreDiscoveredThroughSrvRecords(@TempDir Path directory) throws Exception {
        try (NameServer dns = new NameServer();
                ProcessCluster cluster =
                        new ProcessCluster(directory, BROKERS, id -> dnsSettings(dns, "millrace.test"))) {
            dns.setServices("_http._tcp.millrace.test", cluster.seeds().split(","));
            for (int id = 1; id <= BROKERS; id++) {
                cluster.start(id);
            }
            awaitOneCluster(cluster);
        }
    }

    private static String dnsSettings(NameServer dns, String name) {
        return """
                millrace.cluster { seeds = [], seeds-dns = "%s" }
                akka.io.dns.async-dns.nameservers = "%s"
                """.formatted(name, dns.address());
    }

    private static void awaitOneCluster(ProcessCluster cluster) {
        for (int id = 1; id <= BROKERS; id++) {
            cluster.awaitReady(id);
        }
        for (int id = 1; id <= BROKERS; id++) {
            int broker = id;
            Await.until(
                    "broker " + id + " sees all members",
                    () -> members(cluster, broker).size() == BROKERS);
        }
        assertThat(members(cluster, 1)).isEqualTo(members(cluster, 2)).isEqualTo(members(cluster, 3));
    }

    /** Returns the addresses in the broker's Akka cluster, or an empty set if it has not joined one. */
    private static Set<String> members(ProcessCluster cluster, int id) {
        Set<String> members = new TreeSet<>();
        cluster.page(id, "/cluster/members").ifPresent(page -> {
            for (JsonNode member : page.path("members")) {
                members.add(member.path("node").asText());
            }
        });
        return members;
    }
}
