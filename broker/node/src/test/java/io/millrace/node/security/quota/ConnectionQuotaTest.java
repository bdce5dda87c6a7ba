package io.millrace.node.security.quota;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.protocol.security.Principal;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ConnectionQuotaTest {
    private static final Principal ALICE = Principal.user("alice");
    private static final Principal BOB = Principal.user("bob");

    private final VirtualQuotas time = new VirtualQuotas();
    private final ConnectionQuota quota = time.quotas().connections();
    private final List<String> disconnected = new ArrayList<>();

    private ConnectionQuota.Lease connect(String name, Principal principal) {
        ConnectionQuota.Lease lease = quota.open(() -> disconnected.add(name));
        lease.admit(principal);
        return lease;
    }

    private void assertRejected(Principal principal, int limit) {
        assertThatThrownBy(() -> connect("rejected", principal))
                .isInstanceOfSatisfying(
                        ApiException.class,
                        thrown -> assertThat(thrown.error())
                                .isEqualTo(new RequestError.QuotaExceeded("connections", limit, 1_000)));
    }

    @Test
    void connectionCountsOnceForEachOfItsPrincipalsUntilItCloses() {
        time.setConnections(Principal.ANY_USER, 1);
        ConnectionQuota.Lease shared = connect("shared", ALICE);
        shared.admit(ALICE);
        shared.admit(BOB);

        assertRejected(ALICE, 1);
        assertRejected(BOB, 1);
        assertThat(time.rejectedConnections).hasValue(2);

        shared.close();
        assertThat(quota.principalCount()).isZero();
        connect("next", ALICE);
    }

    @Test
    void authenticationThatEndsAfterTheCloseIsNotCounted() {
        ConnectionQuota.Lease lease = quota.open(() -> {});
        lease.close();
        lease.admit(ALICE);

        assertThat(quota.principalCount()).isZero();
    }

    @Test
    void superUserIsExemptFromTheDefaultButNotFromItsOwnLimit() {
        time.setConnections(Principal.ANY_USER, 1);
        connect("first", VirtualQuotas.ROOT);
        connect("second", VirtualQuotas.ROOT);

        time.setConnections(VirtualQuotas.ROOT, 2);

        assertRejected(VirtualQuotas.ROOT, 2);
    }

    @Test
    void loweredLimitClosesTheNewestConnections() {
        List.of("first", "second", "third").forEach(name -> connect(name, ALICE));
        connect("other", BOB);
        time.advance(5_000);

        time.setConnections(ALICE, 1);
        time.advance(5_000);

        assertThat(disconnected).containsExactly("second", "third");
        assertRejected(ALICE, 1);
    }

    @Test
    void principalsOfOneConnectionAreBounded() {
        ConnectionQuota.Lease lease = quota.open(() -> {});
        IntStream.range(0, ConnectionQuota.PRINCIPALS_PER_CONNECTION_MAX)
                .forEach(i -> lease.admit(Principal.user("user-" + i)));

        assertThatThrownBy(() -> lease.admit(ALICE)).hasMessageContaining("Overloaded");
    }
}
