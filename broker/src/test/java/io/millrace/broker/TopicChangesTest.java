package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import com.typesafe.config.ConfigFactory;
import io.millrace.controller.ControllerCommand;
import io.millrace.controller.ControllerReply;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests the client against a probe controller that does not always respond. */
class TopicChangesTest {
    private static final Duration LONG = Duration.ofMinutes(2);
    private static final Duration ASK_AGAIN_AFTER = Duration.ofSeconds(5);

    private static final ActorTestKit akka = ActorTestKit.create(ManualTime.config()
            .withFallback(ConfigFactory.parseString("akka.actor.provider = local"))
            .withFallback(ConfigFactory.load()));
    private final ManualTime time = ManualTime.get(akka.system());
    private final TestProbe<ControllerCommand> controller = akka.createTestProbe();
    private final AtomicLong appliedIndex = new AtomicLong(100);
    private final TopicChanges changes =
            new TopicChanges(akka.system(), controller.getRef(), appliedIndex::get, ASK_AGAIN_AFTER);

    @AfterAll
    static void stop() {
        akka.shutdownTestKit();
    }

    @Test
    void requestLostWithControllerIsRetried() {
        CompletableFuture<Void> deleted = changes.delete("orders", LONG).toCompletableFuture();
        next(); // lost
        again().replyTo().tell(new ControllerReply.TopicDeleted("orders", 7, 8));

        assertThat(deleted).succeedsWithin(LONG);
    }

    @Test
    void pendingRequestIsNotRetried() {
        CompletableFuture<Void> deleted = changes.delete("orders", LONG).toCompletableFuture();
        ControllerCommand.DeleteTopic asked = next();
        for (int i = 0; i < 3; i++) {
            time.timePasses(ASK_AGAIN_AFTER);
            assertThat(controller
                            .expectMessageClass(ControllerCommand.FindRequest.class, LONG)
                            .request())
                    .isEqualTo(asked.replyTo());
        }

        asked.replyTo().tell(new ControllerReply.TopicDeleted("orders", 7, 8));

        assertThat(deleted).succeedsWithin(LONG);
    }

    @Test
    void completesOnlyAfterLocalMetadataHasTheChange() {
        CompletableFuture<Void> deleted = changes.delete("orders", LONG).toCompletableFuture();
        next().replyTo().tell(new ControllerReply.TopicDeleted("orders", 7, 101));
        time.expectNoMessageFor(Duration.ofSeconds(1), controller);
        assertThat(deleted).isNotDone();

        appliedIndex.set(101);

        controller.awaitAssert(LONG, () -> {
            time.timePasses(Duration.ofSeconds(1));
            return assertThat(deleted).isDone();
        });
    }

    @Test
    void retryDoesNotDeleteRecreatedTopic() {
        var unused = changes.delete("orders", LONG);
        assertThat(next().idMax()).as("the first attempt accepts any topic id").isZero();
        appliedIndex.set(105); // the topic is deleted and recreated

        assertThat(again().idMax()).isEqualTo(100);
    }

    @Test
    void unknownTopicOnRetryMeansUnknownOutcome() {
        CompletableFuture<Void> deleted = changes.delete("orders", LONG).toCompletableFuture();
        next(); // succeeds, but the response is lost
        again().replyTo().tell(new ControllerReply.UnknownTopic("orders"));

        assertThatThrownBy(deleted::join)
                .hasRootCauseInstanceOf(FailureException.class)
                .rootCause()
                .isInstanceOfSatisfying(FailureException.class, e -> assertThat(e.failure())
                        .isInstanceOf(Failure.OutcomeUnknown.class));
    }

    @Test
    void errorOnFirstAttemptIsReturnedUnchanged() {
        CompletableFuture<Void> deleted = changes.delete("orders", LONG).toCompletableFuture();

        next().replyTo().tell(new ControllerReply.UnknownTopic("orders"));

        assertThatThrownBy(deleted::join).rootCause().isInstanceOfSatisfying(FailureException.class, e -> assertThat(
                        e.failure())
                .isInstanceOf(Failure.UnknownTopic.class));
    }

    @Test
    void retriesWhileNewControllerIsUnavailable() {
        CompletableFuture<Void> deleted = changes.delete("orders", LONG).toCompletableFuture();
        next(); // succeeds, but the response is lost
        again().replyTo().tell(new ControllerReply.Unavailable("just taking over"));
        again().replyTo().tell(new ControllerReply.TopicDeleted("orders", 7, 8));

        assertThat(deleted).succeedsWithin(LONG);
    }

    @Test
    void unknownOutcomeIsRetried() {
        CompletableFuture<Void> deleted = changes.delete("orders", LONG).toCompletableFuture();
        next().replyTo().tell(new ControllerReply.OutcomeUnknown());
        again().replyTo().tell(new ControllerReply.TopicDeleted("orders", 7, 8));

        assertThat(deleted).succeedsWithin(LONG);
    }

    @Test
    void timeoutAfterLostRequestMeansUnknownOutcome() {
        CompletableFuture<Void> deleted = changes.delete("orders", LONG).toCompletableFuture();
        next(); // may have succeeded
        again().replyTo().tell(new ControllerReply.Unavailable("just taking over"));
        time.timePasses(LONG);

        assertThatThrownBy(deleted::join).rootCause().isInstanceOfSatisfying(FailureException.class, e -> assertThat(
                        e.failure())
                .isInstanceOf(Failure.OutcomeUnknown.class));
    }

    @Test
    void unavailableOnFirstAttemptIsDefiniteFailure() {
        CompletableFuture<Void> deleted = changes.delete("orders", LONG).toCompletableFuture();

        next().replyTo().tell(new ControllerReply.Unavailable("no majority"));

        assertThatThrownBy(deleted::join).rootCause().isInstanceOfSatisfying(FailureException.class, e -> assertThat(
                        e.failure())
                .isInstanceOf(Failure.ControllerUnavailable.class));
    }

    /** Returns the retried request, after responding that the controller does not have the original. */
    private ControllerCommand.DeleteTopic again() {
        return controller.awaitAssert(LONG, () -> {
            time.timePasses(ASK_AGAIN_AFTER);
            ControllerCommand command = controller.receiveMessage(Duration.ofMillis(200));
            while (command instanceof ControllerCommand.FindRequest after) {
                after.replyTo().tell(new ControllerReply.NoSuchRequest());
                command = controller.receiveMessage(Duration.ofMillis(200));
            }
            return (ControllerCommand.DeleteTopic) command;
        });
    }

    private ControllerCommand.DeleteTopic next() {
        return controller.expectMessageClass(ControllerCommand.DeleteTopic.class, LONG);
    }
}
