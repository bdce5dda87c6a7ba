package io.millrace.requests.standby;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.SchedulerCommand;
import io.millrace.coordinator.format.SchedulerReply;
import io.millrace.coordinator.format.StoredSchedulerRecord.MessageIds;
import io.millrace.coordinator.scheduler.ScheduledId;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.scheduler.SchedulerApi;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The copy of scheduled messages. An item is a page of ids. A request with ids reads or removes those messages. */
record ScheduledTransfer(TopicLookup topics, SchedulerApi scheduler) implements ItemTransfer {

    @Override
    public StateItem.Kind kind() {
        return StateItem.Kind.SCHEDULED;
    }

    @Override
    public CompletionStage<StateItem> read(FencedCalls calls, StateItem request) {
        var command = SchedulerCommand.newBuilder();
        if (topics.metadata().topic(ScheduledId.topicOf(request.getName())).isEmpty() && request.getIdsCount() == 0) {
            return CompletableFuture.completedFuture(StateItem.getDefaultInstance()); // deleted since the listing
        } else if (request.getIdsCount() == 0) {
            return send(
                            calls,
                            request,
                            command.setReadPage(
                                    ScheduledId.parse("name", request.getName()).number()))
                    .thenApply(it ->
                            StateItem.newBuilder().addEncoded(it.getPage()).build());
        }
        return send(calls, request, command.setFindAll(idsOf(request)))
                .thenCompose(
                        it -> scheduler.export(topicOf(request), it.getFound().getEntriesList()))
                .thenApply(
                        messages -> ItemTransfer.itemOf(StateEntry.newBuilder().setScheduled(messages)));
    }

    @Override
    public CompletionStage<?> write(FencedCalls calls, StateItem request) {
        StateEntry entry = ItemTransfer.entryOf(request);
        return entry.hasScheduled()
                ? scheduler.restoreAll(topicOf(request), entry.getScheduled(), calls.caller())
                : send(calls, request, SchedulerCommand.newBuilder().setRemove(idsOf(request)));
    }

    /** A coordinator knows only the id of the topic. */
    @Override
    public Optional<String> publicName(String listed) {
        ScheduledId page = ScheduledId.parse("name", listed);
        return topics.topicWithId(Long.parseLong(page.topic())).map(topic -> topic.name() + ":" + page.number());
    }

    private TopicMetadata topicOf(StateItem request) {
        return topics.topic(ScheduledId.topicOf(request.getName()));
    }

    private MessageIds.Builder idsOf(StateItem request) {
        return MessageIds.newBuilder().setTopicId(topicOf(request).id()).addAllIds(request.getIdsList());
    }

    private CompletionStage<SchedulerReply> send(
            FencedCalls calls, StateItem request, SchedulerCommand.Builder command) {
        TopicMetadata topic = topicOf(request);
        return calls.send(
                topic.name(), command.setTopicId(topic.id()), SchedulerReply.parser(), SchedulerReply::getRejected);
    }
}
