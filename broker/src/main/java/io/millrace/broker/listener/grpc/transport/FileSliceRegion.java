package io.millrace.broker.listener.grpc.transport;

import io.millrace.raft.log.FileSlice;
import io.netty.channel.DefaultMessageSizeEstimator;
import io.netty.channel.FileRegion;
import io.netty.channel.MessageSizeEstimator;
import io.netty.util.AbstractReferenceCounted;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;

/**
 * The next bytes of an open {@link FileSlice}, which Netty sends with sendfile. The slice tracks its own position, so
 * its regions must be written in order.
 */
final class FileSliceRegion extends AbstractReferenceCounted implements FileRegion {
    /** Netty's own estimator counts a region as empty. A long response would then delay those of all other calls. */
    static final MessageSizeEstimator SIZE_ESTIMATOR = () -> message -> message instanceof FileSliceRegion region
            ? region.sizeBytes
            : DefaultMessageSizeEstimator.DEFAULT.newHandle().size(message);

    private final FileSlice slice;
    private final int sizeBytes;
    private int sentBytes;

    FileSliceRegion(FileSlice slice, int sizeBytes) {
        this.slice = slice;
        this.sizeBytes = sizeBytes;
    }

    @Override
    public long transferTo(WritableByteChannel target, long position) throws IOException {
        int sent = slice.sendTo(target, sizeBytes - sentBytes);
        sentBytes += sent;
        return sent;
    }

    @Override
    public long position() {
        return 0;
    }

    @Override
    public long count() {
        return sizeBytes;
    }

    @Override
    public long transferred() {
        return sentBytes;
    }

    @Override
    @SuppressWarnings("deprecation") // Netty's interface still requires the misspelled method.
    public long transfered() {
        return transferred();
    }

    @Override
    protected void deallocate() {}

    @Override
    public FileRegion retain() {
        super.retain();
        return this;
    }

    @Override
    public FileRegion retain(int increment) {
        super.retain(increment);
        return this;
    }

    @Override
    public FileRegion touch() {
        return this;
    }

    @Override
    public FileRegion touch(Object hint) {
        return this;
    }
}
