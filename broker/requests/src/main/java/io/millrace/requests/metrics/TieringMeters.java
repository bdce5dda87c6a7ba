package io.millrace.requests.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.millrace.node.replicas.BrokerTiering;
import io.millrace.partition.replica.api.RemoteStatus;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;
import java.util.stream.LongStream;

/** The metrics of a broker's tiered storage. */
record TieringMeters(MeterRegistry registry, BrokerTiering tiering) {
    void register() {
        Gauge.builder(
                        "millrace.remote.bytes",
                        () -> each(RemoteStatus::remoteBytes).sum())
                .description("Size of the remote logs of the partitions that this broker leads.")
                .register(registry);
        Gauge.builder(
                        "millrace.remote.pending.bytes",
                        () -> each(RemoteStatus::pendingBytes).sum())
                .description("Estimated bytes that wait for their upload, in the partitions that this broker leads.")
                .register(registry);
        Gauge.builder(
                        "millrace.remote.upload.lag.seconds",
                        () -> each(RemoteStatus::lagMillis).max().orElse(0) / 1_000.0)
                .description("Longest wait of a record for its upload. Up to remote.upload.interval.ms is normal.")
                .register(registry);
        Gauge.builder(
                        "millrace.remote.partitions.failing",
                        () -> each(status -> status.problem() == null ? 0 : 1).sum())
                .description("Partitions led by this broker whose latest update of the remote log has failed.")
                .register(registry);
        counter("millrace.remote.requests", "Requests to the object store.", BrokerTiering::requests);
        counter("millrace.remote.request.failures", "Failed requests to the object store.", BrokerTiering::failures);
        counter("millrace.remote.uploaded.bytes", "Bytes written to the object store.", BrokerTiering::uploadedBytes);
        counter(
                "millrace.remote.downloaded.bytes",
                "Bytes read from the object store.",
                BrokerTiering::downloadedBytes);
        counter("millrace.remote.read.failures", "Remote reads that failed or timed out.", BrokerTiering::failedReads);
    }

    private LongStream each(ToLongFunction<RemoteStatus> figure) {
        return tiering.leaders().values().stream().mapToLong(figure);
    }

    private void counter(String name, String description, ToDoubleFunction<BrokerTiering> count) {
        FunctionCounter.builder(name, tiering, count).description(description).register(registry);
    }
}
