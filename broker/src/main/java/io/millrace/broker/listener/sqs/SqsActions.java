package io.millrace.broker.listener.sqs;

import io.millrace.requests.Apis;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/** The table of all supported actions. */
final class SqsActions {
    private SqsActions() {}

    /** Returns the actions by name, in alphabetical order. */
    static SortedMap<String, SqsAction<?>> byName(Apis apis, boolean disksEncrypted) {
        QueueResolver queues = new QueueResolver(apis.admin());
        List<SqsAction<?>> all = new ArrayList<>();

        // Queues
        all.addAll(new QueueLookupActions(queues).actions());
        QueueGroups groups = new QueueGroups(apis.queues(), queues);
        all.addAll(new QueueLifecycleActions(apis, queues, groups, disksEncrypted).actions());
        all.addAll(new QueueAttributeActions(apis, queues, groups, disksEncrypted).actions());
        all.addAll(new QueueTagActions(apis.admin(), queues, groups).actions());

        // Messages
        all.addAll(new SendActions(apis, queues).actions());
        all.add(new ReceiveAction(apis.queues().shares(), queues).action());
        all.addAll(new SettleActions(apis.queues().shares(), queues, apis.errors()).actions());
        all.addAll(new MoveTaskActions(apis.queues().deadLetterTasks(), queues, groups).actions());

        SortedMap<String, SqsAction<?>> byName = new TreeMap<>();
        all.forEach(action -> byName.put(action.name(), action));
        return byName;
    }
}
