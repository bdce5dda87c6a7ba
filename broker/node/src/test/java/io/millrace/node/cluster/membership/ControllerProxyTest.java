package io.millrace.node.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.balance.BrokerLoad;
import io.millrace.controller.balance.LoadUpdate;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class ControllerProxyTest {
    private final AtomicLong nowMillis = new AtomicLong();
    private final ControllerProxy proxy = new ControllerProxy(nowMillis::get);
    private final TestInbox<ControllerCommand> controller = TestInbox.create();
    private final ActorRef<ControllerReply> replyTo =
            TestInbox.<ControllerReply>create().getRef();

    @Test
    void commandIsHeldOnlyUntilItsSenderGivesUp() {
        ControllerCommand patient = new ControllerCommand.DeleteTopic("b", 0, 9_000, replyTo);
        proxy.send(new ControllerCommand.DeleteTopic("a", 0, 1_000, replyTo));
        proxy.send(patient);
        nowMillis.set(1_000);
        assertThat(proxy.needsController()).isTrue();

        proxy.setController(Optional.of(controller.getRef()));
        assertThat(controller.getAllReceived()).containsExactly(patient);
        assertThat(proxy.needsController()).isFalse();
    }

    @Test
    void requestAtALostControllerNeedsANewOneButALoadReportDoesNot() {
        proxy.send(new ControllerCommand.UpdateLoad(
                new LoadUpdate(0, true, new BrokerLoad(1, false, List.of()), List.of()), replyTo));
        assertThat(proxy.needsController()).isFalse();

        proxy.send(new ControllerCommand.FindRequest(replyTo, replyTo));
        assertThat(proxy.needsController()).isTrue();
    }
}
