package io.millrace.requests.request;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.errors.TopicError;
import io.millrace.node.security.Authorizer;
import io.millrace.node.security.audit.AuditLog;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.standby.ClusterRole;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class AccessControlTest {
    private final List<String> lines = new ArrayList<>();
    private final CompletableFuture<Boolean> written = new CompletableFuture<>();
    private boolean full;

    private final AuditLog.Output slowOutput = new AuditLog.Output() {
        @Override
        public void write(String line) {
            lines.add(line);
        }

        @Override
        public CompletionStage<?> writeChange(String line) {
            write(line);
            return written;
        }

        @Override
        public boolean isFull() {
            return full;
        }
    };

    private final AccessControl access =
            new AccessControl(Authorizer.ALLOW_ALL, new AuditLog(1, slowOutput, () -> {}), () -> ClusterRole.INITIAL);
    private final RequestContext caller = RequestContext.anonymous(ConnectionId.UNKNOWN);

    @Test
    void changeIsNotMadeWhileTheAuditQueueIsFull() {
        AtomicInteger changes = new AtomicInteger();
        Supplier<CompletionStage<Integer>> request = () -> access.audited(
                caller,
                Resource.topic("orders"),
                "delete-topic",
                Map.of(),
                () -> CompletableFuture.completedFuture(changes.incrementAndGet()));
        written.complete(true);

        full = true;
        assertThatThrownBy(request::get).hasMessageContainingAll("BrokerNotReady", "audit log");
        assertThat(changes).hasValue(0);
        assertThat(lines).isEmpty();

        full = false;
        assertThat(request.get()).isCompletedWithValue(1);
        assertThat(lines).hasSize(1);
    }

    @Test
    void changeThatThrowsIsAnsweredOnlyAfterItsAuditLineIsWritten() {
        var rejection = new TopicError.UnknownTopic("orders").asException();

        CompletionStage<String> response =
                access.audited(caller, Resource.topic("orders"), "delete-topic", Map.of(), () -> {
                    throw rejection;
                });

        assertThat(lines).singleElement().asString().contains("delete-topic", "failure", "UNKNOWN_TOPIC");
        assertThat(response).isNotDone();
        written.complete(true);
        assertThatThrownBy(response.toCompletableFuture()::join).hasCause(rejection);
    }
}
