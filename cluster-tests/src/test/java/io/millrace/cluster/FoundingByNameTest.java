package io.millrace.cluster;

import org.junit.jupiter.api.Tag;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Brokers that find each other by DNS alone, with real processes and real answers. */
@Tag("slow")
class FoundingByNameTest {
    private static final int BROKERS = 3;

    /**
     * DNS does not tell everybody the same at first: broker 1 is not there yet for the others, who are a majority as well. It and broker 2
     * both want to found the cluster, then.
     */
    @Test
    @EnabledOnOs(value = OS.LINUX, disabledReason = "others have 127.0.0.1 only")
    void brokersThatDnsTellsDifferentThingsFoundOneCluster(@TempDir Path directory) throws Exception {
        int port = ProcessCluster.freePorts(1)[0];
        try (NameServer dns = new NameServer();
                ProcessCluster cluster = ProcessCluster.onOneHttpPort(
                        directory, BROKERS, port, id -> byName(dns, (id == 1 ? "all.test:" : "late.test:") + port))) {
            dns.has("all.test", "127.0.0.1", "127.0.0.2", "127.0.0.3");
            dns.has("late.test", "127.0.0.2", "127.0.0.3");
            for (int id = 1; id <= BROKERS; id++) {
                cluster.start(id);
            }
            ProcessCluster.await(
                    "somebody has founded a cluster",
                    () -> members(cluster, 1).size() > 0 || members(cluster, 2).size() > 0);
            dns.has("late.test", "127.0.0.1", "127.0.0.2", "127.0.0.3");
            awaitOneCluster(cluster);

            // The lowest is killed and comes back: it finds the cluster.
            cluster.kill(1);
            cluster.start(1);
            awaitOneCluster(cluster);
        }
    }

    @Test
    void brokersAreFoundByServiceRecords(@TempDir Path directory) throws Exception {
        try (NameServer dns = new NameServer();
                ProcessCluster cluster = new ProcessCluster(directory, BROKERS, id -> byName(dns, "millrace.test"))) {
            dns.hasServices("_http._tcp.millrace.test", cluster.seeds().split(","));
            for (int id = 1; id <= BROKERS; id++) {
                cluster.start(id);
            }
            awaitOneCluster(cluster);
        }
    }

    private static String byName(NameServer dns, String name) {
        return """
                millrace.cluster { seeds = [], seeds-dns = "%s" }
                akka.io.dns.async-dns.nameservers = "%s"
                """
                .formatted(name, dns.address());
    }

    private static void awaitOneCluster(ProcessCluster cluster) {
        for (int id = 1; id <= BROKERS; id++) {
            cluster.awaitReady(id);
        }
        for (int id = 1; id <= BROKERS; id++) {
            int asked = id;
            ProcessCluster.await(
                    "broker " + id + " sees all in its cluster",
                    () -> members(cluster, asked).size() == BROKERS);
        }
        assertThat(members(cluster, 1)).isEqualTo(members(cluster, 2)).isEqualTo(members(cluster, 3));
    }

    /** Of the Akka cluster that a broker is in, by their addresses; none if it is in none. */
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
