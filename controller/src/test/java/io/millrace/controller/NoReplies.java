package io.millrace.controller;

import io.millrace.controller.api.ControllerReply;
import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;

/** A reply address that no test reads. */
final class NoReplies {
    static final ActorRef<ControllerReply> REF =
            TestInbox.<ControllerReply>create().getRef();

    private NoReplies() {}
}
