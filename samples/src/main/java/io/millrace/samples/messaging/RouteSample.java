package io.millrace.samples.messaging;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.util.List;

/** A sample in which the brokers copy the large orders of one region to another topic. */
public final class RouteSample {
    private RouteSample() {}

    public static void main(String[] args) {
        Sample.run(args, RouteSample::run);
    }

    private static void run(MillraceClient client) {
        String source = "sample-all-orders";
        String target = "sample-large-eu-orders";
        Sample.createTopic(client, source, 1);
        Sample.createTopic(client, target, 1);
        long start = Sample.endOffset(client, target, 0);

        client.routes().create("sample-eu", source, target, "headers.region == 'eu' && json.amount > 100");
        Sample.write(client, List.of(order(source, "us", 500), order(source, "eu", 20), order(source, "eu", 250)));

        List<String> routed = Sample.readValues(client, target, start, 1);
        System.out.println(routed);
        Sample.require(routed.equals(List.of("{\"amount\": 250}")), "only the matching order is copied");
        client.routes().delete("sample-eu");
    }

    private static ProducerRecord order(String topic, String region, int amount) {
        return ProducerRecord.of(topic, Bytes.utf8("{\"amount\": " + amount + "}"))
                .withHeader("region", Bytes.utf8(region));
    }
}
