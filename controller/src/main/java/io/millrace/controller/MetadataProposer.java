package io.millrace.controller;

import akka.actor.typed.ActorRef;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.ProposalOutcome;
import java.util.function.Consumer;

/**
 * The controller's sender of proposals to the local metadata replica. Epoch claims, requests and automatic changes
 * share its id sequence, so the id of an outcome identifies exactly one of them. Ids start at 1.
 */
final class MetadataProposer {
    private final Consumer<MetadataReplica.Propose> replica;
    private final ActorRef<ProposalOutcome> outcomes;
    private long lastId;

    MetadataProposer(Consumer<MetadataReplica.Propose> replica, ActorRef<ProposalOutcome> outcomes) {
        this.replica = replica;
        this.outcomes = outcomes;
    }

    long nextId() {
        lastId++;
        return lastId;
    }

    /** Proposes a command under a new id, and returns that id. */
    long propose(MetadataCommand command) {
        long id = nextId();
        propose(id, command);
        return id;
    }

    /** Proposes a command under an id from {@link #nextId()}. The proposal or its outcome may be lost. */
    void propose(long id, MetadataCommand command) {
        replica.accept(new MetadataReplica.Propose(id, command, outcomes));
    }
}
