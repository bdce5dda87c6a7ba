package io.millrace.client;

import io.millrace.protocol.v1.ProduceResponse;
import java.util.concurrent.CountDownLatch;

/** A fault that holds a produce request until the test releases it. The request is then processed normally. */
final class HeldProduce implements FakeCluster.Fault {
    private final CountDownLatch arrived = new CountDownLatch(1);
    private final CountDownLatch released = new CountDownLatch(1);

    @Override
    public ProduceResponse handle(FakeCluster.Append append) throws InterruptedException {
        arrived.countDown();
        released.await();
        return append.run();
    }

    void awaitArrival() throws InterruptedException {
        arrived.await();
    }

    void release() {
        released.countDown();
    }
}
