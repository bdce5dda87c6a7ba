package io.millrace.broker.listener.kafka.records;

import io.millrace.broker.listener.kafka.request.ConnectionState;
import io.millrace.requests.fetch.FetchSession;
import io.millrace.requests.fetch.LeaderReadApi;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * The rotation over the partitions of a client that fetches without a session. A session has its own rotation.
 *
 * <p>Clients ask for up to 50 MiB by default, so Kafka returns 1 MiB from up to 50 partitions with a backlog. This
 * broker caps a response at 8 MiB, or less if memory is short. In request order, the later partitions would have to
 * wait: some clients never change that order, and librdkafka moves it by only one partition for each fetch.
 *
 * <p>After a capped response, the connection's next fetch therefore starts at the first partition that was cut short,
 * whose first batch may then exceed the limits (KIP-74). It continues in the order of the partitions' keys, so that a
 * client's own rotation cannot cancel this one out. If only the client's limits apply, so does its order, as in Kafka.
 */
final class FetchRotation {
    /** The partition at which a connection's next fetch starts. */
    private record NextStart(FetchSession.Key partition) {}

    private FetchRotation() {}

    /** Reorders the partitions if necessary, and runs the read. The result is in request order. */
    static CompletionStage<LeaderReadApi.Fetched> read(
            FetchSession partitions,
            ConnectionState connection,
            Supplier<CompletionStage<LeaderReadApi.Fetched>> read) {
        NextStart start = connection.get(NextStart.class);
        CompletionStage<LeaderReadApi.Fetched> result;
        if (start == null) {
            result = read.get();
        } else {
            List<FetchSession.Key> requested = partitions.keys();
            partitions.startAt(start.partition());
            result = read.get().thenApply(fetched -> inOrder(fetched, requested));
        }
        return result.thenApply(fetched -> {
            FetchSession.Key capped = partitions.firstCapped();
            if (capped != null) {
                connection.put(new NextStart(capped));
            } else if (fetched.sizeBytes()
                    > 0) { // A throttled fetch returns nothing, and must not restart the rotation.
                connection.remove(NextStart.class);
            }
            return fetched;
        });
    }

    /** In another order, the response could have several entries for a topic that the request names only once. */
    private static LeaderReadApi.Fetched inOrder(LeaderReadApi.Fetched fetched, List<FetchSession.Key> order) {
        Map<FetchSession.Key, LeaderReadApi.PartitionRecords> byKey = new HashMap<>();
        fetched.partitions().forEach(records -> byKey.put(records.key(), records));
        return new LeaderReadApi.Fetched(
                order.stream().map(byKey::get).filter(Objects::nonNull).toList(),
                fetched.sizeBytes(),
                fetched.throttleMillis());
    }
}
