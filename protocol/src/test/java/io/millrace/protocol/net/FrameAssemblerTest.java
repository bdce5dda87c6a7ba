package io.millrace.protocol.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class FrameAssemblerTest {
    private static final int ACCEPTED_BYTES_MAX = 3;

    /** A handler that records its callbacks. */
    private static final class RecordingHandler implements FrameHandler {
        final List<String> events = new ArrayList<>();

        @Override
        public boolean onFrameStart(int bytes) {
            return bytes <= ACCEPTED_BYTES_MAX;
        }

        @Override
        public void onFrame(ByteBuffer frame) {
            events.add("frame " + text(frame));
        }

        @Override
        public void onFrameSkipped(ByteBuffer start, int bytes) {
            events.add("skipped " + bytes + ": " + text(start));
        }

        private static String text(ByteBuffer bytes) {
            StringBuilder text = new StringBuilder();
            while (bytes.hasRemaining()) {
                text.append((char) bytes.get());
            }
            return text.toString();
        }
    }

    private static ByteBuffer stream(String... frames) {
        ByteBuffer stream = ByteBuffer.allocate(200);
        for (String frame : frames) {
            stream.putInt(frame.length());
            frame.chars().forEach(letter -> stream.put((byte) letter));
        }
        return stream.flip();
    }

    @Test
    void reassemblesFramesSplitAtAnyPosition() {
        ByteBuffer stream = stream("abc", "", "four", "d", "a frame longer than what is kept", "e", "");
        List<Integer> ends = List.of(0, 7, 11, 19, 24, 60, 65, 69);
        for (int split = 0; split <= stream.limit(); split++) {
            RecordingHandler handler = new RecordingHandler();
            FrameAssembler assembler = new FrameAssembler(handler);
            assembler.consume(stream.slice(0, split));
            assertThat(assembler.hasPartialFrame()).isEqualTo(!ends.contains(split));
            assembler.consume(stream.slice(split, stream.limit() - split));
            assertThat(handler.events)
                    .containsExactly(
                            "frame abc",
                            "frame ",
                            "skipped 4: four",
                            "frame d",
                            "skipped 32: a frame longer t",
                            "frame e",
                            "frame ");
            assertThat(assembler.consumedBytes()).isEqualTo(stream.limit());
        }
    }

    @Test
    void rejectsNegativeOrOversizedLength() {
        FrameAssembler assembler = new FrameAssembler(FrameHandler.withSizeLimit(() -> 10, frame -> {}));
        assertThatThrownBy(() ->
                        assembler.consume(ByteBuffer.allocate(4).putInt(-1).flip()))
                .isInstanceOf(IllegalArgumentException.class);
        FrameAssembler another = new FrameAssembler(FrameHandler.withSizeLimit(() -> 10, frame -> {}));
        assertThatThrownBy(
                        () -> another.consume(ByteBuffer.allocate(4).putInt(11).flip()))
                .hasMessageContaining("the limit is 10");
    }
}
