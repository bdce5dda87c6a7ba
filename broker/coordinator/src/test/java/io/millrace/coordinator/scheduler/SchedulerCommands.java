package io.millrace.coordinator.scheduler;

import io.millrace.coordinator.format.SchedulerCommand;
import io.millrace.coordinator.format.SchedulerCommand.Half;
import io.millrace.coordinator.format.SchedulerReply;
import io.millrace.coordinator.format.SchedulerReply.Load;
import java.util.Map;

/** Factories for the commands and replies in tests. */
final class SchedulerCommands {
    static final SchedulerCommand GET_LOAD =
            on(0).setGetLoad(SchedulerCommand.GetLoad.getDefaultInstance()).build();

    private SchedulerCommands() {}

    static SchedulerCommand.Builder on(long topicId) {
        return SchedulerCommand.newBuilder().setTopicId(topicId);
    }

    /** @param undecided the numbers of the checks to report, by message id */
    static SchedulerCommand take(long topicId, int messagesMax, Map<Long, Integer> undecided) {
        var options = SchedulerCommand.CheckOptions.newBuilder()
                .setMaxMessages(messagesMax)
                .putAllUndecided(undecided);
        return on(topicId).setTakeChecks("g").setCheckOptions(options).build();
    }

    static Half half(int checkIntervalMillis) {
        return Half.newBuilder()
                .setProducerGroup("g")
                .setCheckIntervalMillis(checkIntervalMillis)
                .build();
    }

    static SchedulerReply load(long weight, Map<String, Long> byAccount) {
        return SchedulerReply.newBuilder()
                .setLoad(Load.newBuilder().setWeight(weight).putAllByAccount(byAccount))
                .build();
    }
}
