package com.example.orders;

import static org.awaitility.Awaitility.await;

import io.millrace.testkit.EmbeddedCluster;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.boot.webtestclient.autoconfigure.AutoConfigureWebTestClient;
import org.springframework.context.annotation.Bean;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.DynamicPropertyRegistrar;
import org.springframework.test.web.reactive.server.WebTestClient;

/** A test of the whole service against a real broker in this JVM. */
@SpringBootTest(webEnvironment = SpringBootTest.WebEnvironment.RANDOM_PORT, properties = "logging.level.root=WARN")
@AutoConfigureWebTestClient(timeout = "PT1M")
@DirtiesContext
class OrderServiceTest {
    /** As a bean, the cluster starts before the service's client, and stops after it. */
    @TestConfiguration
    static class Millrace {
        @Bean
        EmbeddedCluster cluster() {
            return EmbeddedCluster.start();
        }

        @Bean
        DynamicPropertyRegistrar bootstrap(EmbeddedCluster cluster) {
            return properties -> properties.add("millrace.bootstrap", cluster::bootstrap);
        }
    }

    @Test
    void anAcceptedOrderIsProcessed(@Autowired WebTestClient web) {
        var order = new Orders.Order("o-1", "tea", Instant.parse("2027-01-01T10:00:00Z"));

        web.post().uri("/orders").bodyValue(order).exchange().expectStatus().isAccepted();

        await().atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> web.get()
                        .uri("/orders/o-1")
                        .exchange()
                        .expectBody(Orders.Order.class)
                        .isEqualTo(order));
    }
}
