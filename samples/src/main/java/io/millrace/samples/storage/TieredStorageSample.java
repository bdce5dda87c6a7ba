package io.millrace.samples.storage;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.util.List;
import java.util.Map;

/** A sample that reads a record from the object store. It needs a cluster such as {@code quickstart --tiered}. */
public final class TieredStorageSample {
    private static final String TOPIC = "sample-history";

    private TieredStorageSample() {}

    public static void main(String[] args) {
        Sample.run(args, TieredStorageSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 1);
        // These limits move records off the disks at once. In production, keep hours locally.
        Map<String, String> tiered =
                Map.of("remote.storage.enable", "true", "remote.upload.interval.ms", "0", "local.retention.ms", "0");
        client.admin().alterTopic(TOPIC, tiered, List.of());

        long offset = Sample.endOffset(client, TOPIC, 0);
        Sample.write(client, List.of(ProducerRecord.of(TOPIC, Bytes.utf8("archived"))));
        while (localStartOffset(client) <= offset) {
            client.reader(TOPIC, 0).fetch(offset + 1).join(); // waits at the end of the log
        }

        List<String> values = Sample.readValues(client, TOPIC, offset, 1);
        System.out.println(values + " came from "
                + client.admin().describeTopic(TOPIC).remoteUrl().orElseThrow());
        Sample.require(values.equals(List.of("archived")), "a consumer reads a record that has left the disk");
    }

    private static long localStartOffset(MillraceClient client) {
        var partition = client.admin().describeTopic(TOPIC).partitions().get(0);
        return partition.remote().map(remote -> remote.localStartOffset()).orElse(0L);
    }
}
