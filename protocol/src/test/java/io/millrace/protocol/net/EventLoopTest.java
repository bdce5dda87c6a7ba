package io.millrace.protocol.net;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Pipe;
import java.nio.channels.SelectionKey;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class EventLoopTest {
    private final BlockingQueue<Throwable> errors = new LinkedBlockingQueue<>();
    private final BlockingQueue<Thread> readers = new LinkedBlockingQueue<>();
    private EventLoop loop;
    private Pipe pipe;

    @BeforeEach
    void open() throws IOException {
        loop = new EventLoop(EventLoop.Tick.NONE, errors::add);
        pipe = Pipe.open();
        pipe.source().configureBlocking(false);
        loop.register(pipe.source(), SelectionKey.OP_READ, new ChannelHandler() {
            @Override
            public void onReady() throws IOException {
                pipe.source().read(ByteBuffer.allocate(1));
                readers.add(Thread.currentThread());
            }

            @Override
            public void close() {
                ChannelHandler.closeQuietly(pipe.source());
            }
        });
        loop.start("test-loop");
    }

    @AfterEach
    void close() throws IOException {
        loop.close();
        pipe.sink().close();
    }

    private Thread sendByte() throws IOException, InterruptedException {
        pipe.sink().write(ByteBuffer.allocate(1));
        return readers.take();
    }

    @Test
    void errorInTaskDoesNotStopTheLoop() throws Exception {
        Thread thread = sendByte();
        loop.execute(() -> {
            throw new NoClassDefFoundError("the jar was replaced");
        });

        assertThat(errors.take()).isInstanceOf(NoClassDefFoundError.class);
        assertThat(sendByte()).isSameAs(thread);
    }

    @Test
    void closeStopsTheThreadAndClosesAllChannels() throws Exception {
        Thread thread = sendByte();

        loop.close();
        thread.join();

        assertThat(pipe.source().isOpen()).isFalse();
    }
}
