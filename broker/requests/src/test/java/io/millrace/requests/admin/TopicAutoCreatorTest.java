package io.millrace.requests.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.errors.TopicError;
import io.millrace.node.security.Authorizer;
import io.millrace.node.security.audit.AuditLog;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.RequestContext;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class TopicAutoCreatorTest {
    private final List<CompletableFuture<String>> requests = new ArrayList<>();
    private boolean enabled = true;
    private boolean allowed = true;

    private final Authorizer authorizer = new Authorizer() {
        @Override
        public boolean allows(Principal principal, InetSocketAddress client, Operation operation, Resource resource) {
            return allowed && operation == Operation.CREATE;
        }

        @Override
        public boolean isSuperUser(Principal principal) {
            return true; // exempt from fair shares
        }
    };

    private final TopicAutoCreator creator = new TopicAutoCreator(
            new AccessControl(authorizer, new AuditLog(1, line -> {}, () -> {}), () -> ClusterRole.INITIAL),
            () -> enabled,
            (topic, context) -> {
                requests.add(new CompletableFuture<>());
                return requests.get(requests.size() - 1);
            });

    @Test
    void nothingIsCreatedIfTheSettingIsOffOrTheNameIsInternal() {
        assertThat(create("__groups")).isCompletedWithValue(false);
        enabled = false;
        assertThat(create("orders")).isCompletedWithValue(false);
        assertThat(requests).isEmpty();
    }

    @Test
    void concurrentAttemptsShareOneRequestButEachIsAuthorized() {
        CompletableFuture<Boolean> first = create("orders");
        CompletableFuture<Boolean> second = create("orders");
        allowed = false;
        assertFails("orders", SecurityError.NotAuthorized.class);

        first.cancel(false);
        assertThat(requests).hasSize(1);
        requests.get(0).complete("created");
        assertThat(second).isCompletedWithValue(true);
    }

    @Test
    void topicThatAnotherBrokerCreatedCountsAsCreated() {
        CompletableFuture<Boolean> attempt = create("orders");
        requests.get(0).completeExceptionally(new TopicError.TopicAlreadyExists("orders").asException());
        assertThat(attempt).isCompletedWithValue(true);
    }

    @Test
    void attemptsAreBoundedAndAFailureReleasesItsSlot() {
        CompletableFuture<Boolean> first = create("topic-0");
        for (int i = 1; i < TopicAutoCreator.IN_PROGRESS_MAX; i++) {
            assertThat(create("topic-" + i)).isNotDone();
        }
        assertFails("one-more", RequestError.Overloaded.class);

        requests.get(0).completeExceptionally(new RequestError.RequestTimedOut().asException());
        assertThat(first).isCompletedExceptionally();
        assertThat(create("topic-0")).isNotDone();
    }

    private CompletableFuture<Boolean> create(String topic) {
        return creator.autoCreate(topic, RequestContext.anonymous(ConnectionId.UNKNOWN))
                .toCompletableFuture();
    }

    private void assertFails(String topic, Class<? extends ApiError> error) {
        assertThatThrownBy(() -> create(topic).join())
                .isInstanceOfSatisfying(
                        ApiException.class, thrown -> assertThat(thrown.error()).isInstanceOf(error));
    }
}
