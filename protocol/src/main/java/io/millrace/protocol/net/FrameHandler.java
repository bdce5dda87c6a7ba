package io.millrace.protocol.net;

import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.function.IntSupplier;

/** A receiver of frames from a {@link FrameAssembler}. Exceptions propagate to the caller that supplied the bytes. */
public interface FrameHandler {
    /**
     * Called when the length of a frame has been read, before memory is allocated for it.
     *
     * @return true to receive the frame, or false to skip all but its first bytes
     * @throws IllegalArgumentException if the length is invalid
     */
    boolean onFrameStart(int bytes);

    /**
     * Called with a complete frame.
     *
     * @param frame a heap buffer that the handler now owns
     */
    void onFrame(ByteBuffer frame);

    /**
     * Called at the end of a skipped frame, with its first bytes (at most {@link FrameAssembler#SKIPPED_PREFIX_BYTES}) and its
     * size.
     */
    void onFrameSkipped(ByteBuffer prefix, int bytes);

    /**
     * Returns a handler that accepts frames up to a size limit and throws for larger ones.
     *
     * @param frameBytesMax the limit, evaluated for each frame
     */
    static FrameHandler withSizeLimit(IntSupplier frameBytesMax, Consumer<ByteBuffer> frames) {
        return new FrameHandler() {
            @Override
            public boolean onFrameStart(int bytes) {
                int limit = frameBytesMax.getAsInt();
                if (bytes > limit) {
                    throw new IllegalArgumentException(
                            "frame is too large: " + bytes + " bytes; the limit is " + limit);
                }
                return true;
            }

            @Override
            public void onFrame(ByteBuffer frame) {
                frames.accept(frame);
            }

            @Override
            public void onFrameSkipped(ByteBuffer prefix, int bytes) {}
        };
    }
}
