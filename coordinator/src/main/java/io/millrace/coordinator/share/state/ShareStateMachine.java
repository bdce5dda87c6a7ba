package io.millrace.coordinator.share.state;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.StoredShareGroup;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.LongPredicate;

/**
 * The share groups of one partition of {@code __shares} (KIP-932). Pass the log to {@link #replay}, and call
 * {@link #start} before any other method. Not thread-safe, except for {@link #load}.
 */
public final class ShareStateMachine implements CoordinatorStateMachine<ShareCommand, ShareRecord, ShareReply> {
    /** The totals over all groups. */
    public record Load(int tracked, int leased, int pausedGroups) {}

    private final NavigableMap<String, ShareGroup> groups = new TreeMap<>();
    private final ShareContext context;
    private final int brokerId;
    /** The wall clock minus the monotonic clock at the start. Later jumps of the wall clock have no effect. */
    private long wallOffsetMillis;

    private LongPredicate isDeleted = topicId -> false;
    private volatile Load load = new Load(0, 0, 0);

    public ShareStateMachine(ShareLimits limits, int brokerId) {
        this.context = new ShareContext(limits);
        this.brokerId = brokerId;
    }

    public void replay(ShareRecord record) {
        if (record.value().hasTombstone()) {
            groups.remove(record.group());
        } else {
            groups.computeIfAbsent(record.group(), name -> new ShareGroup(name, context))
                    .state
                    .apply(record.value());
        }
    }

    /** @param wallMillis the wall clock at {@code nowMillis}, for retry delays and times to live */
    public void start(long nowMillis, long wallMillis) {
        wallOffsetMillis = wallMillis - nowMillis;
        context.nowMillis = wallMillis;
        groups.values().forEach(ShareGroup::onLoaded);
    }

    @Override
    public List<Capacity> capacities() {
        return List.of(context.groups, context.members, context.partitions, context.tracked, context.scans);
    }

    /** Returns the totals after the latest event. Thread-safe. */
    public Load load() {
        return load;
    }

    @Override
    public Decision<ShareRecord, ShareReply> handle(ShareCommand command, long nowMillis) {
        return handle(command, Owner.NONE, nowMillis);
    }

    @Override
    public Decision<ShareRecord, ShareReply> handle(ShareCommand command, Owner caller, long nowMillis) {
        context.caller = caller;
        context.nowMillis = nowMillis + wallOffsetMillis;
        context.deferral = Optional.empty();
        ShareReply reply = dispatch(command);
        return new Decision<>(takeChange(), reply, context.deferral);
    }

    private ShareReply dispatch(ShareCommand command) {
        if (command instanceof ShareCommand.ListGroups) {
            return new ShareReply.Listed(
                    groups.values().stream().map(ShareGroup::summary).toList());
        } else if (command instanceof ShareCommand.TraceMessage trace) {
            return new ShareReply.Traced(groups.values().stream()
                    .flatMap(group -> group.inspector().trace(trace.partition(), trace.offset()).stream())
                    .toList());
        } else if (command instanceof ShareCommand.Scanned || command instanceof ShareCommand.Postponed) {
            context.scansInFlight--;
        } else if (command instanceof ShareCommand.Alter alter) {
            Optional<ApiError> error = ShareSettings.validate(alter.changes(), alter.reset());
            if (error.isPresent()) {
                return new ShareReply.Rejected(error.get());
            }
        }
        ShareGroup group = groups.get(command.group());
        if (group == null) {
            return create(command);
        } else if (command instanceof ShareCommand.Delete delete) {
            return delete.keepsKafkaConfigs() ? deleteExceptKafkaConfigs(group) : delete(group);
        } else if (group.state.damaged) {
            return new ShareReply.Rejected(new ApiError.CoordinatorUnavailable(
                    "the stored state of the share group is damaged; delete it with `millrace queue delete`"));
        }
        group.expire();
        ShareReply reply = group.handle(command, isDeleted, brokerId);
        group.advance();
        return reply;
    }

    private ShareReply create(ShareCommand command) {
        String name = command.group();
        String nonce = command instanceof ShareCommand.Heartbeat heartbeat
                ? heartbeat.nonce()
                : command instanceof ShareCommand.Alter alter ? alter.nonce() : null;
        StoredShareGroup.Builder header = StoredShareGroup.newBuilder();
        if (command instanceof ShareCommand.Import imported) {
            nonce = imported.nonce();
            header.putAllOverrides(new TreeMap<>(imported.state().settings()));
        } else if (command instanceof ShareCommand.Reset reset) {
            nonce = reset.nonce().orElse(null);
            header.putAllOverrides(reset.kafka() ? ShareSettings.KAFKA : Map.of());
        }
        if (command instanceof ShareCommand.Alter alter && alter.kafka()) {
            nonce = alter.changes().isEmpty() ? null : nonce;
            header.putAllOverrides(ShareSettings.KAFKA).setSettingsOnly(true);
        } else if (command instanceof ShareCommand.Heartbeat join
                && join.kafkaHost().isPresent()) {
            header.putAllOverrides(ShareSettings.KAFKA);
        }
        if (nonce == null || name.isEmpty()) {
            return new ShareReply.Rejected(new ApiError.UnknownGroup(name));
        }
        if (context.groups.available(context.caller) <= 0) {
            evictSettings();
        }
        Optional<ApiError> full =
                context.groups.check(context.caller, 1, new ApiError.TooManyGroups(name, context.limits.groupsMax()));
        if (full.isPresent()) {
            return new ShareReply.Rejected(full.get());
        }
        ShareGroup group = new ShareGroup(name, context);
        groups.put(name, group);
        header.setOwner(context.caller.principal()).setOwnerExempt(context.caller.exempt());
        group.state.write(header.setWriter("share/" + nonce + "/" + context.nowMillis));
        return dispatch(command);
    }

    /** Deletes the caller's oldest leftover configs, if that frees enough capacity for a new group. */
    private void evictSettings() {
        groups.values().stream()
                .filter(it -> it.state.header.getSettingsOnly() && !it.retainsKafkaConfigs())
                .filter(it -> it.state.owner().equals(context.caller))
                .min(Comparator.comparingLong(it -> it.state.header.getUnusedSinceMillis()))
                .filter(oldest -> fitsAfterOneEviction())
                .ifPresent(this::delete);
    }

    private boolean fitsAfterOneEviction() {
        context.groups.add(context.caller, -1);
        boolean fits = context.groups.available(context.caller) > 0;
        context.groups.add(context.caller, 1);
        return fits;
    }

    private ShareReply deleteExceptKafkaConfigs(ShareGroup group) {
        ShareReply reply = delete(group);
        StoredShareGroup header = group.state.header;
        if (reply instanceof ShareReply.Done
                && !group.state.damaged
                && group.state.settings.kafkaDefaults()
                && !header.getOverridesMap().equals(ShareSettings.KAFKA)) {
            ShareGroup configs = new ShareGroup(group.state.name, context);
            groups.put(group.state.name, configs);
            configs.state.write(header.toBuilder()
                    .clearPaused()
                    .clearUnusedSinceMillis()
                    .setSettingsOnly(true)
                    .setLeftByDelete(true));
            configs.advance();
        }
        return reply;
    }

    private ShareReply delete(ShareGroup group) {
        if (!group.state.damaged && group.consumerCount() > 0) {
            return new ShareReply.Rejected(new ApiError.GroupNotEmpty(group.state.name, group.consumerCount()));
        }
        ShareRecord tombstone = new ShareRecord(
                group.state.name, ShareGroupState.newRecord().setTombstone(true).build());
        group.releaseCapacities();
        replay(tombstone);
        context.records.add(tombstone);
        return new ShareReply.Done();
    }

    @Override
    public StateChange<ShareRecord, ShareReply> metadataChanged(ClusterMetadata metadata, long nowMillis) {
        context.nowMillis = nowMillis + wallOffsetMillis;
        isDeleted = metadata.deletedTopicIds();
        for (ShareGroup group : groups.values()) {
            if (!group.state.damaged) {
                group.removeDeletedTopics(isDeleted);
                group.advance();
            }
        }
        return takeChange();
    }

    @Override
    public OptionalLong nextDeadlineMillis() {
        return groups.values().stream()
                .mapToLong(ShareGroup::nextDeadlineMillis)
                .filter(millis -> millis != Long.MAX_VALUE)
                .map(millis -> millis - wallOffsetMillis)
                .min();
    }

    @Override
    public StateChange<ShareRecord, ShareReply> expire(long nowMillis) {
        context.nowMillis = nowMillis + wallOffsetMillis;
        for (ShareGroup group : List.copyOf(groups.values())) {
            if (group.nextDeadlineMillis() <= context.nowMillis) {
                group.expire();
                group.advance();
                if (group.hasExpired()) {
                    delete(group);
                }
            }
        }
        return takeChange();
    }

    @Override
    public boolean isPending(Effect effect, int index) {
        if (effect instanceof ShareEffect.WriteDeadLetters write) {
            ShareGroup group = groups.get(write.group());
            return group != null && group.deadLetters.find(write, index).isPresent();
        }
        return true;
    }

    @Override
    public StateChange<ShareRecord, ShareReply> skip(Effect effect, int index, long nowMillis) {
        context.nowMillis = nowMillis + wallOffsetMillis;
        ShareEffect.WriteDeadLetters write = (ShareEffect.WriteDeadLetters) effect;
        ShareGroup group = Objects.requireNonNull(groups.get(write.group()));
        group.state.finish(List.of(group.deadLetters.find(write, index).orElseThrow()), ShareEffect.Outcome.LOST);
        group.advance();
        return takeChange();
    }

    @Override
    public Optional<String> keyAfter(String key) {
        return Optional.ofNullable(groups.higherKey(key));
    }

    @Override
    public List<ShareRecord> snapshot(String key) {
        ShareGroup group = groups.get(key);
        return group == null ? List.of() : group.state.snapshot();
    }

    private StateChange<ShareRecord, ShareReply> takeChange() {
        int leased = 0;
        int paused = 0;
        for (ShareGroup group : groups.values()) {
            leased += group.state.index().leased().size();
            paused += group.state.header.getPaused() ? 1 : 0;
        }
        load = new Load((int) context.tracked.used(), leased, paused);
        return context.takeChange();
    }
}
