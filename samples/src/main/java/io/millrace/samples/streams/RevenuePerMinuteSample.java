package io.millrace.samples.streams;

import akka.actor.typed.ActorSystem;
import akka.stream.javadsl.Sink;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.serialization.JsonSerde;
import io.millrace.client.serialization.Serdes;
import io.millrace.connectors.DrainingControl;
import io.millrace.connectors.Transactional;
import io.millrace.connectors.processing.Topology;
import io.millrace.connectors.processing.TumblingWindows;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;

/** A sample that sums each shop's orders per minute of event time, with a branch for refunds and a late order. */
public final class RevenuePerMinuteSample {
    private static final String APP = "sample-revenue";
    private static final String ORDERS = APP + "-orders";
    private static final String REFUNDS = APP + "-refunds";
    private static final String TOTALS = APP + "-totals";
    private static final JsonSerde<Order> JSON = JsonSerde.of(Order.class);

    record Order(long placedMillis, long cents) {}

    private RevenuePerMinuteSample() {}

    public static void main(String[] args) {
        StreamSupport.run(args, RevenuePerMinuteSample::run);
    }

    private static void run(MillraceClient client, ActorSystem<?> system) {
        StreamSupport.deleteTopics(client, APP + "-");
        List.of(ORDERS, REFUNDS, TOTALS).forEach(topic -> Sample.createTopic(client, topic, 1));

        Topology topology = new Topology(APP);
        var orders = topology.stream(ORDERS, Serdes.string(), JSON)
                .filter((shop, order) -> !"test".equals(shop))
                .withEventTime(Order::placedMillis)
                .branch((shop, order) -> order.cents() < 0);
        orders.matching().to(REFUNDS, JSON);
        orders.others()
                .aggregate(
                        "sum",
                        new TumblingWindows(Duration.ofMinutes(1), Duration.ofSeconds(15)),
                        JsonSerde.of(Long.class),
                        0L,
                        (sum, order) -> sum + order.cents())
                .results()
                .map((shop, minute) -> shop + " " + minute.value())
                .to(TOTALS, Serdes.string());
        var running = topology.source(client, Transactional.create(system, APP + "-1"))
                .toMat(Sink.ignore(), DrainingControl::new)
                .run(system);

        Instant start = Instant.now().truncatedTo(ChronoUnit.MINUTES).minusSeconds(120);
        Sample.write(
                client,
                List.of(
                        order("test", start, 1),
                        order("oslo", start.plusSeconds(5), 1_000),
                        order("oslo", start.plusSeconds(6), -300),
                        order("oslo", start.plusSeconds(86_400), 1), // from a wrong clock
                        order("oslo", start.plusSeconds(70), 400),
                        order("oslo", start.plusSeconds(50), 250), // out of order, but within the grace period
                        order("oslo", start.plusSeconds(80), 400), // closes the first minute
                        order("oslo", start.plusSeconds(55), 999))); // late

        List<String> totals = Sample.readValues(client, TOTALS, 0, 1);
        System.out.println("Revenue in cents: " + totals);
        System.out.println("Refunds: " + Sample.readValues(client, REFUNDS, 0, 1));
        System.out.println("Rejected: " + Sample.readValues(client, APP + "-rejected", 0, 2));
        StreamSupport.join(running.drainAndShutdown());
        Sample.require(totals.equals(List.of("oslo 1250")), "the first minute has exactly its timely orders");
    }

    private static ProducerRecord order(String shop, Instant placed, long cents) {
        return ProducerRecord.of(
                ORDERS, Bytes.utf8(shop), JSON.serialize(ORDERS, new Order(placed.toEpochMilli(), cents)));
    }
}
