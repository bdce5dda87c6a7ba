package io.millrace.coordinator.route;

import io.millrace.coordinator.format.StoredRouteRecord;
import io.millrace.coordinator.route.state.RouteCounts;
import io.millrace.coordinator.route.state.RouteDefinition;
import io.millrace.coordinator.route.state.RouteRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The log format of {@code __routes}, as defined in {@code route_records.proto}. */
final class RouteRecordCodec implements RecordCodec<RouteRecord> {
    @Override
    public String key(RouteRecord record) {
        return record.name();
    }

    @Override
    public Bytes encode(RouteRecord record) {
        StoredRouteRecord.Builder stored = StoredRouteRecord.newBuilder();
        if (record instanceof RouteRecord.Defined it) {
            stored.getDefinitionBuilder()
                    .setId(it.route().id())
                    .setSource(it.route().source())
                    .setSourceId(it.route().sourceId())
                    .setTarget(it.route().target())
                    .setTargetId(it.route().targetId())
                    .setFilter(it.route().filter())
                    .setOwner(it.route().owner().principal())
                    .setOwnerExempt(it.route().owner().exempt())
                    .setOwnerHost(it.route().runAs().host())
                    .setOwnerMechanism(it.route().runAs().mechanism())
                    .setPaused(it.paused());
        } else if (record instanceof RouteRecord.Progress it) {
            StoredRouteRecord.Progress.Builder progress = stored.getProgressBuilder()
                    .setPartition(it.partition())
                    .setNextOffset(it.nextOffset())
                    .setWriteNumber(it.writeNumber())
                    .putAllRejections(it.rejections())
                    .setTargetPartitions(it.targetPartitions())
                    .setRouted(it.counts().routed())
                    .setFilterFailures(it.counts().filterFailures())
                    .setRejected(it.counts().rejected())
                    .setExpired(it.counts().expired())
                    .setLastRejection(it.counts().lastRejection());
            long previous = 0;
            for (long offset : it.pending()) {
                progress.addPendingDeltas(offset - previous);
                previous = offset;
            }
        } else if (record instanceof RouteRecord.Removed) {
            stored.setDeleted(true);
        } else {
            stored.setDamaged(true);
        }
        return Bytes.wrap(stored.build().toByteArray());
    }

    @Override
    public Optional<RouteRecord> decode(String key, Bytes value) throws IOException {
        StoredRouteRecord stored =
                StoredRouteRecord.parser().parseFrom(value.unsafeArray(), value.unsafeOffset(), value.size());
        return switch (stored.getTypeCase()) {
            case DEFINITION -> Optional.of(defined(key, stored.getDefinition()));
            case PROGRESS -> Optional.of(progress(key, stored.getProgress()));
            case DELETED -> Optional.of(new RouteRecord.Removed(key));
            case DAMAGED -> Optional.of(damaged(key));
            case TYPE_NOT_SET -> Optional.empty();
        };
    }

    private static RouteRecord defined(String name, StoredRouteRecord.Definition it) {
        RunAs runAs =
                new RunAs(new Owner(it.getOwner(), it.getOwnerExempt()), it.getOwnerHost(), it.getOwnerMechanism());
        RouteDefinition route = new RouteDefinition(
                name,
                it.getId(),
                it.getSource(),
                it.getSourceId(),
                it.getTarget(),
                it.getTargetId(),
                it.getFilter(),
                runAs);
        return new RouteRecord.Defined(route, it.getPaused());
    }

    private static RouteRecord progress(String name, StoredRouteRecord.Progress it) {
        List<Long> pending = new ArrayList<>();
        long offset = 0;
        for (long delta : it.getPendingDeltasList()) {
            offset += delta;
            pending.add(offset);
        }
        RouteCounts counts = new RouteCounts(
                it.getRouted(), it.getFilterFailures(), it.getRejected(), it.getExpired(), it.getLastRejection());
        return new RouteRecord.Progress(
                name,
                it.getPartition(),
                it.getNextOffset(),
                it.getWriteNumber(),
                pending,
                it.getRejectionsMap(),
                it.getTargetPartitions(),
                counts);
    }

    @Override
    public RouteRecord damaged(String key) {
        return new RouteRecord.Damaged(key);
    }
}
