package io.millrace.coordinator.share.group;

import static io.millrace.coordinator.share.protocol.ShareMessages.reply;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.SafeDefaults;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.ShareMessage;
import io.millrace.protocol.v1.ShareMessage.State;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/** The read-only queries about the messages of one group. They take linear time in the number of tracked messages. */
final class MessageInspector {
    private final ShareGroupState state;
    private final SafeDefaults defaults;
    private final UnaryOperator<String> clientIds;

    /** @param clientIds maps a member id to the consumer's name, or to an empty string */
    MessageInspector(ShareGroupState state, SafeDefaults defaults, UnaryOperator<String> clientIds) {
        this.state = state;
        this.defaults = defaults;
        this.clientIds = clientIds;
    }

    /** Returns empty if the group does not consume the partition, and is not the queue of its topic. */
    Optional<ShareReply.GroupTrace> trace(ShareCommand.TraceMessage query) {
        PartitionKey partition = CommonMessages.decode(query.getPartition());
        long offset = query.getOffset();
        if (!state.cursors.containsKey(partition) && !state.name.equals(query.getTopic())) {
            return Optional.empty();
        }
        StoredCursor cursor = state.cursors.getOrDefault(partition, StoredCursor.getDefaultInstance());
        StoredCursor redrive = state.cursors.getOrDefault(
                new PartitionKey(partition.topicId(), ShareEffect.REDRIVE_PARTITION),
                StoredCursor.getDefaultInstance());
        var trace = ShareReply.GroupTrace.newBuilder()
                .setGroup(state.name)
                .setDamaged(state.damaged())
                .setPaused(state.header().getPaused())
                .setPausedByOperator(state.settings().paused())
                .setScanned(cursor.getPosition() > offset)
                .setFilter(state.settings().filter())
                .setReadCommitted(state.settings().readCommitted())
                .setDiscards(!defaults.writesDeadLetters(partition.topicId()))
                .setDeadLettered(cursor.getDeadLettered())
                .setDeadLetterQueue(state.settings().deadLetterTopic())
                .setPurges(cursor.getPurges())
                .setLost(cursor.getLost())
                .setRedrive(redrive);
        state.lanes
                .chunksOf(partition)
                .filter(chunk -> chunk.offsets.contains(offset))
                .forEach(chunk -> {
                    boolean isRetrying = chunk.header.hasDelivery() && chunk.header.getRetryAtMillis() > Lane.Id.DUE;
                    trace.getMessageBuilder()
                            .setGroup(state.name)
                            .setPartition(partition.partition())
                            .setOffset(offset)
                            .setDeliveryCount(chunk.header.getDelivery().getCount())
                            .setPostponements(chunk.header.getDelivery().getPostponements())
                            .setDeadlineMillis(isRetrying ? chunk.header.getRetryAtMillis() : 0)
                            .setState(isRetrying ? State.RETRYING : State.AVAILABLE);
                });
        state.messages()
                .filter(message -> message.stored.getOffset() == offset
                        && message.partition().equals(partition))
                .findFirst()
                .ifPresent(message -> trace.setMessage(describe(message))
                        .setIsMoving(message.delivery().hasMove()));
        return Optional.of(trace.build());
    }

    /** Lists the blocked messages last, because one failing key can have thousands of them. */
    ShareReply list(ShareCommand.ListMessages query) {
        int limit = query.getLimit();
        List<MessageRange> active = new ArrayList<>();
        List<MessageRange> blocked = new ArrayList<>();
        for (MessageRange message : state.messages().toList()) {
            State stage = stageOf(message);
            List<MessageRange> list = stage == State.BLOCKED ? blocked : active;
            if (stage != State.AVAILABLE && list.size() <= limit) {
                list.add(message);
            }
        }
        active.addAll(blocked);
        var listed = ShareReply.MessagesListed.newBuilder().setTruncated(active.size() > limit);
        for (MessageRange message : active.subList(0, Math.min(limit, active.size()))) {
            listed.addMessagesBuilder().setTopicId(message.stored.getTopicId()).setMessage(describe(message));
        }
        return reply().setMessagesListed(listed).build();
    }

    private State stageOf(MessageRange message) {
        return switch (message.status()) {
            case LEASED -> State.LEASED;
            case DELAYED -> State.RETRYING;
            case FAILED, WRITING -> State.DEAD_LETTERING;
            default -> state.index().oldestWithKeyOf(message).equals(message) ? State.AVAILABLE : State.BLOCKED;
        };
    }

    private ShareMessage.Builder describe(MessageRange message) {
        MessageRange oldest = state.index().oldestWithKeyOf(message); // building the index also sets dueMillis
        State stage = stageOf(message);
        ShareMessage.Builder described = ShareMessage.newBuilder()
                .setGroup(state.name)
                .setPartition(message.stored.getPartition())
                .setOffset(message.stored.getOffset())
                .setState(stage)
                .setDeliveryCount(message.delivery().getCount())
                .setPostponements(message.delivery().getPostponements())
                .setMemberId(ShareContext.memberIdOf(message.delivery().getMemberId()))
                .setClientId(clientIds.apply(message.delivery().getMemberId()))
                .setDeadlineMillis(
                        stage == State.LEASED
                                ? message.dueMillis()
                                : message.delivery().getRetryAtMillis())
                .setFailureReason(message.delivery().getReason());
        if (stage == State.BLOCKED) {
            described
                    .getBlockedByBuilder()
                    .setPartition(oldest.stored.getPartition())
                    .setOffset(oldest.stored.getOffset());
        }
        return described;
    }
}
