package io.millrace.node.security.authentication;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.SecurityMetadata;
import io.millrace.controller.metadata.User;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.SecurityError;
import io.millrace.node.security.Session;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.ScramCredential;
import io.millrace.protocol.security.ScramMechanism;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class PasswordVerifierTest {
    private static final String PASSWORD = "correct:pässword";
    private static final User ALICE = user("alice", PASSWORD);

    private final Queue<Runnable> tasks = new ArrayDeque<>();
    private final Queue<CompletableFuture<Boolean>> delays = new ArrayDeque<>();
    private SecurityMetadata metadata = with(ALICE);
    private final PasswordVerifier verifier = new PasswordVerifier(() -> metadata, tasks::add, () -> {
        CompletableFuture<Boolean> delay = new CompletableFuture<>();
        delays.add(delay);
        return delay;
    });

    @Test
    void concurrentAndLaterLoginsShareOneHash() {
        var first = submit("alice", PASSWORD, 1);
        var second = submit("alice", PASSWORD, 1);
        assertThat(tasks).hasSize(1);
        runTasks();

        assertThat(first.join().principal()).isEqualTo(Principal.user("alice"));
        assertThat(second).isCompletedWithValue(first.join());
        assertThat(submit("alice", PASSWORD, 1)).isCompletedWithValue(first.join());
        assertThat(submit("alice", PASSWORD, 2))
                .as("another address cannot probe the cache")
                .isNotDone();
    }

    @Test
    void wrongPasswordAndUnknownUserFailAlikeAfterTheDelay() {
        var wrong = verify("alice", "wrong", 1);
        var unknown = verify("bob", "", 2);
        assertThat(List.of(wrong, unknown)).noneMatch(CompletableFuture::isDone);
        elapse();

        assertThat(errorOf(wrong))
                .isInstanceOf(SecurityError.NotAuthenticated.class)
                .isEqualTo(errorOf(unknown));
    }

    @Test
    void parallelGuessesOfOneAddressAreCheckedOnePerDelay() {
        var first = verify("alice", "guess 1", 1);
        var second = verify("alice", "guess 2", 1);
        var correct = verify("alice", PASSWORD, 1);

        elapse();
        assertThat(first).isCompletedExceptionally();
        assertThat(List.of(second, correct)).noneMatch(CompletableFuture::isDone);
        elapse();
        assertThat(correct).isCompleted();
    }

    @Test
    void floodIsBoundedAndSparesCachedUsersAndOtherAddresses() {
        assertThat(verify("alice", PASSWORD, 1)).isCompleted();
        for (int i = 0; i < AttemptQueue.ATTEMPTS_PER_SOURCE_MAX; i++) {
            var _ = verify("alice", "guess " + i, 1);
        }
        var excess = verify("alice", "one more", 1);

        assertThat(verify("alice", PASSWORD, 1)).isCompleted();
        assertThat(verify("alice", PASSWORD, 2)).isCompleted();
        assertThat(excess).isNotDone();
        elapse();
        assertThat(errorOf(excess)).isInstanceOf(SecurityError.AuthenticationUnavailable.class);
    }

    @Test
    void userThatArrivesDuringTheDelayIsAccepted() {
        metadata = with();
        var attempt = verify("alice", PASSWORD, 1);
        metadata = with(ALICE);
        elapse();

        assertThat(attempt).isCompleted();
    }

    @Test
    void sessionAndCacheEntryEndOnlyWhenTheCredentialChanges() {
        Session session = verify("alice", PASSWORD, 1).join();
        metadata = with(new User("alice", true, ALICE.credentials()));
        assertThat(session.isValid()).isTrue();
        metadata = with();
        assertThat(session.isValid()).isFalse();
        metadata = with(user("alice", "another password"));
        assertThat(session.isValid()).isFalse();

        var stale = verify("alice", PASSWORD, 1);
        elapse();
        assertThat(errorOf(stale)).isInstanceOf(SecurityError.NotAuthenticated.class);
    }

    private CompletableFuture<Session> submit(String user, String password, int host) {
        return verifier.verify(user, password, new InetSocketAddress("127.0.0." + host, 1).getAddress())
                .toCompletableFuture();
    }

    private CompletableFuture<Session> verify(String user, String password, int host) {
        CompletableFuture<Session> result = submit(user, password, host);
        runTasks();
        return result;
    }

    private void elapse() {
        while (!delays.isEmpty()) {
            delays.remove().complete(true);
        }
        runTasks();
    }

    private void runTasks() {
        while (!tasks.isEmpty()) {
            tasks.remove().run();
        }
    }

    static ApiError errorOf(CompletableFuture<?> attempt) {
        assertThat(attempt).isCompletedExceptionally();
        return attempt.handle((session, thrown) -> ((ApiException) ApiException.unwrap(thrown)).error())
                .join();
    }

    private static User user(String name, String password) {
        return User.of(name, false, List.of(ScramCredential.create(ScramMechanism.SCRAM_SHA_256, password)));
    }

    private static SecurityMetadata with(User... users) {
        TreeMap<String, User> byName = new TreeMap<>();
        List.of(users).forEach(user -> byName.put(user.name(), user));
        return new SecurityMetadata(byName, new TreeSet<>(), new TreeMap<>(), true);
    }
}
