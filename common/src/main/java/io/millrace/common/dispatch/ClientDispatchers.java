package io.millrace.common.dispatch;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import java.util.concurrent.Executor;

/** The dispatchers for work whose cost a client controls. Raft, membership and the probes use none of them. */
public final class ClientDispatchers {

    public static final String REQUESTS = "millrace.request-dispatcher";
    public static final String SEARCHES = "millrace.search-dispatcher";
    public static final String COORDINATORS = "millrace.coordinator-dispatcher";

    private ClientDispatchers() {}

    /** Returns the {@link FairExecutor} that parses and validates requests, and builds responses. */
    public static Executor requests(ActorSystem<?> system) {
        return system.dispatchers().lookup(DispatcherSelector.fromConfig(REQUESTS));
    }
}
