package io.millrace.common.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.net.ReceiveMemoryPool.Account;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

class ReceiveMemoryPoolTest {
    private final ReceiveMemoryPool pool = new ReceiveMemoryPool(100);
    private final List<String> evicted = new ArrayList<>();

    private Account holding(String name, int host, long bytes) {
        Account account = pool.open(new InetSocketAddress("127.0.0." + host, 0).getAddress(), () -> evicted.add(name));
        assertThat(account.charge(bytes)).isTrue();
        return account;
    }

    @Test
    void evictsTheOldestAccountOfTheAddressThatHoldsMost() {
        holding("slow but modest", 1, 30);
        Account oldest = holding("oldest", 2, 20);
        holding("larger", 2, 50);
        holding("newcomer", 2, 10);

        assertThat(evicted).containsExactly("oldest");
        assertThat(oldest.charge(1)).isFalse();
        oldest.release(20);
        assertThat(pool.bytes()).isEqualTo(90);
    }

    @Test
    void completingAFrameMakesAnAccountTheYoungest() {
        Account busy = holding("busy", 1, 40);
        holding("stalled", 1, 40);
        busy.release(10);
        assertThat(busy.charge(50)).isTrue();
        assertThat(evicted).containsExactly("stalled");
    }

    @Test
    void accountThatCanNeverFitEvictsOnlyItself() {
        holding("other", 1, 40);
        assertThat(holding("huge", 1, 1).charge(100)).isFalse();
        assertThat(evicted).containsExactly("huge");
        assertThat(pool.bytes()).isEqualTo(40);
    }

    @Test
    void closeReleasesEverything() {
        holding("closed", 1, 40).close();
        assertThat(pool.bytes()).isZero();
        assertThat(evicted).isEmpty();
    }

    @Test
    void accountLeavesItsAddressWhenItAuthenticates() {
        AtomicReference<Object> holder = new AtomicReference<>(InetAddress.getLoopbackAddress());
        Account bob = pool.open(holder::get, () -> evicted.add("bob"));
        bob.charge(10);
        holder.set("User:bob");
        bob.charge(0);
        holding("eve", 1, 90);
        holding("newcomer", 1, 5);
        bob.close();

        assertThat(evicted).containsExactly("eve");
        assertThat(pool.bytes()).isEqualTo(5);
    }
}
