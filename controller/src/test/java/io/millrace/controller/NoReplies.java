package io.millrace.controller;

import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;
import io.millrace.controller.api.ControllerReply;

/** A reply address that no test reads. */
final class NoReplies {
    static final ActorRef<ControllerReply> REF =
            TestInbox.<ControllerReply>create().getRef();

    private NoReplies() {}
}
