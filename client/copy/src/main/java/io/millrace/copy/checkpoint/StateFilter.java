package io.millrace.copy.checkpoint;

import io.millrace.copy.CopyException;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.Route;
import io.millrace.protocol.v1.ShareGroupBackup;
import io.millrace.protocol.v1.ShareGroupBackupOrBuilder;
import io.millrace.protocol.v1.StateEntry;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The filter that adapts saved state to the logs of the target, in a restore, a standby or a mirror. It omits the state
 * of topics that the target does not get, and lowers each position that is beyond the end of its log.
 *
 * @param ends the end offset of each restored partition
 * @param allTopics whether the whole cluster is restored
 * @param security whether users, ACLs and quotas are restored
 */
public record StateFilter(
        Map<TopicPartition, Long> ends, boolean allTopics, boolean security, Consumer<String> warnings) {
    /** Returns empty if nothing of the entry is restored. Lanes become an ordinary part of their share group. */
    public Optional<StateEntry> apply(StateEntry entry) {
        StateEntry.Builder result = StateEntry.newBuilder();
        return switch (entry.getTypeCase()) {
            case OFFSETS ->
                offsets(entry.getOffsets()).map(it -> result.setOffsets(it).build());
            case SHARE_GROUP, SHARE_LANES ->
                shareGroup(entry.hasShareLanes() ? entry.getShareLanes() : entry.getShareGroup())
                        .map(it -> result.setShareGroup(it).build());
            case ROUTE -> route(entry.getRoute()).map(it -> result.setRoute(it).build());
            case SCHEDULED ->
                Optional.of(entry).filter(it -> has(it.getScheduled().getTopic()));
            case REVOCATION, ACLS, USER, QUOTA -> Optional.of(entry).filter(it -> security);
            case GROUP_TIMEOUTS -> Optional.of(entry).filter(it -> allTopics);
            case GAPS, TYPE_NOT_SET ->
                throw new CopyException("the backup has state of an unknown kind; use a later version of Millrace");
        };
    }

    private Optional<CommitOffsetsRequest.Builder> offsets(CommitOffsetsRequest saved) {
        var kept = saved.toBuilder().clearOffsets();
        for (var offset : saved.getOffsetsList()) {
            long end = end(offset.getTopic(), offset.getPartition());
            if (end >= 0) {
                kept.addOffsets(offset.toBuilder().setOffset(Math.min(end, offset.getOffset())));
            }
        }
        return kept.getOffsetsCount() > 0 ? Optional.of(kept) : Optional.empty();
    }

    private Optional<ShareGroupBackup.Builder> shareGroup(ShareGroupBackup saved) {
        var kept = saved.toBuilder().clearCursors().clearMessages().clearLanes();
        for (var cursor : saved.getCursorsList()) {
            String topic = cursor.getTopic();
            long end = cursor.getPartition() < 0 ? deadLetterEnd(topic) : end(topic, cursor.getPartition());
            if (end >= 0) {
                kept.addCursors(cursor.toBuilder()
                        .setPosition(Math.min(end, cursor.getPosition()))
                        .clearRedrivenOffsets()
                        .addAllRedrivenOffsets(cursor.getRedrivenOffsetsList().stream()
                                .filter(offset -> offset < end)
                                .toList())
                        .setRedriveEnd(Math.min(end, cursor.getRedriveEnd()))
                        .setResolvedEnd(Math.min(end, cursor.getResolvedEnd())));
            } else if (has(topic)) {
                warnings.accept("the redrives of share group " + saved.getGroup() + " are not restored without topic "
                        + topic + ".dlq");
            }
        }
        saved.getMessagesList().stream()
                .filter(it -> it.hasDeadLetterOffset()
                        ? it.getDeadLetterOffset() < deadLetterEnd(it.getTopic())
                        : it.getOffset() < end(it.getTopic(), it.getPartition()))
                .forEach(kept::addMessages);
        saved.getLanesList().stream()
                .map(it -> it.toBuilder().setEndOffset(end(it.getTopic(), it.getPartition())))
                .filter(it -> it.getEndOffset() > 0)
                .forEach(kept::addLanes);
        // The group with a topic's name stores the attributes of an SQS queue, even before the first receive.
        boolean isOfUnreadQueue = countParts(saved) == 0 && has(saved.getGroup());
        return allTopics || countParts(kept) > 0 || isOfUnreadQueue ? Optional.of(kept) : Optional.empty();
    }

    private static int countParts(ShareGroupBackupOrBuilder group) {
        return group.getCursorsCount() + group.getMessagesCount() + group.getLanesCount();
    }

    private Optional<Route.Builder> route(Route saved) {
        String source = saved.getSourceTopic();
        boolean failed = saved.getState() == Route.State.FAILED;
        if (failed || !has(source) || !has(saved.getTargetTopic())) {
            if (allTopics || has(source) || has(saved.getTargetTopic())) {
                warnings.accept("route " + saved.getName() + " is not restored, because "
                        + (failed ? "it had failed" : "one of its topics is not restored"));
            }
            return Optional.empty();
        }
        Route.Builder kept = saved.toBuilder();
        kept.getPartitionsBuilderList()
                .forEach(it -> it.setOffset(Math.min(it.getOffset(), end(source, it.getPartition()))));
        return Optional.of(kept);
    }

    private boolean has(String topic) {
        return !topic.isEmpty() && end(topic, 0) >= 0;
    }

    private long deadLetterEnd(String topic) {
        return has(topic) ? end(topic + ".dlq", 0) : -1;
    }

    /** Returns -1 if the partition is not restored. */
    private long end(String topic, int partition) {
        return ends.getOrDefault(new TopicPartition(topic, partition), -1L);
    }
}
