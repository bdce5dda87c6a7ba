package io.millrace.protocol.link;

import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.function.IntSupplier;

/** A receiver of frames from a {@link FrameAssembler}. Exceptions propagate to the caller that supplied the bytes. */
public interface FrameTaker {
    /**
     * Called when the length of a frame has been read, before memory is allocated for it.
     *
     * @return true to receive the frame, or false to skip all but its first bytes
     * @throws IllegalArgumentException if the length is invalid
     */
    boolean begins(int bytes);

    /**
     * Called with a complete frame.
     *
     * @param frame a heap buffer that the handler now owns
     */
    void complete(ByteBuffer frame);

    /**
     * Called at the end of a skipped frame, with its first bytes (at most {@link FrameAssembler#START_BYTES}) and its
     * size.
     */
    void skipped(ByteBuffer start, int bytes);

    /**
     * Returns a handler that accepts frames up to a size limit and throws for larger ones.
     *
     * @param frameBytesMax the limit, evaluated for each frame
     */
    static FrameTaker upTo(IntSupplier frameBytesMax, Consumer<ByteBuffer> frames) {
        return new FrameTaker() {
            @Override
            public boolean begins(int bytes) {
                int most = frameBytesMax.getAsInt();
                if (bytes > most) {
                    throw new IllegalArgumentException("frame is too large: " + bytes + " bytes; the limit is " + most);
                }
                return true;
            }

            @Override
            public void complete(ByteBuffer frame) {
                frames.accept(frame);
            }

            @Override
            public void skipped(ByteBuffer start, int bytes) {}
        };
    }
}
