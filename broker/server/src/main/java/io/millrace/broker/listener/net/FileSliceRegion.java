package io.millrace.broker.listener.net;

import io.millrace.raft.log.FileSlice;
import io.netty.channel.FileRegion;
import io.netty.util.AbstractReferenceCounted;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;

/**
 * The adapter that lets Netty send an open {@link FileSlice} with sendfile (docs/design/requests.md#zero-copy-reads).
 * The slice tracks its own position, and its {@link ResponseFrame} closes it.
 */
final class FileSliceRegion extends AbstractReferenceCounted implements FileRegion {
    private final FileSlice slice;

    FileSliceRegion(FileSlice slice) {
        this.slice = slice;
    }

    @Override
    public long transferTo(WritableByteChannel target, long position) throws IOException {
        int before = slice.sentBytes();
        slice.sendTo(target);
        return (long) slice.sentBytes() - before;
    }

    @Override
    public long position() {
        return 0;
    }

    @Override
    public long count() {
        return slice.sizeBytes();
    }

    @Override
    public long transferred() {
        return slice.sentBytes();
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
