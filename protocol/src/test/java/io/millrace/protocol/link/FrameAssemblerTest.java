package io.millrace.protocol.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class FrameAssemblerTest {
    private static final int WANTED_MAX = 3;

    /** A handler that records its callbacks. */
    private static final class Notes implements FrameTaker {
        final List<String> heard = new ArrayList<>();

        @Override
        public boolean begins(int bytes) {
            return bytes <= WANTED_MAX;
        }

        @Override
        public void complete(ByteBuffer frame) {
            heard.add("frame " + text(frame));
        }

        @Override
        public void skipped(ByteBuffer start, int bytes) {
            heard.add("skipped " + bytes + ": " + text(start));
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
        for (int cut = 0; cut <= stream.limit(); cut++) {
            Notes notes = new Notes();
            FrameAssembler assembler = new FrameAssembler(notes);
            assembler.take(stream.slice(0, cut));
            assertThat(assembler.isWithinFrame()).isEqualTo(!ends.contains(cut));
            assembler.take(stream.slice(cut, stream.limit() - cut));
            assertThat(notes.heard)
                    .containsExactly(
                            "frame abc",
                            "frame ",
                            "skipped 4: four",
                            "frame d",
                            "skipped 32: a frame longer t",
                            "frame e",
                            "frame ");
            assertThat(assembler.takenBytes()).isEqualTo(stream.limit());
        }
    }

    @Test
    void rejectsNegativeOrOversizedLength() {
        FrameAssembler assembler = new FrameAssembler(FrameTaker.upTo(() -> 10, frame -> {}));
        assertThatThrownBy(
                        () -> assembler.take(ByteBuffer.allocate(4).putInt(-1).flip()))
                .isInstanceOf(IllegalArgumentException.class);
        FrameAssembler another = new FrameAssembler(FrameTaker.upTo(() -> 10, frame -> {}));
        assertThatThrownBy(() -> another.take(ByteBuffer.allocate(4).putInt(11).flip()))
                .hasMessageContaining("the limit is 10");
    }
}
