package io.millrace.raft.core;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.MessageValidator;
import io.millrace.raft.message.Output;
import io.millrace.raft.transport.LengthPrefixed;
import io.millrace.raft.transport.RaftMessageCodec;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Tag;

@Tag("slow")
class RaftCoreFuzzTest {
    /** The input is a sequence of length-prefixed messages, which both a leader and a follower receive. */
    @FuzzTest(maxDuration = "30s")
    void messagesThatPassTheChecksBreakNoInvariant(byte[] input) {
        RaftHarness follower = RaftHarness.follower(3, 1, 1, 2, 2);
        follower.receiveAppend(2, 3, RaftHarness.at(3, 2), 2);
        deliverAll(follower, ByteBuffer.wrap(input));
        deliverAll(RaftHarness.stableLeader(3, 1, 1, 2), ByteBuffer.wrap(input));
    }

    private static void deliverAll(RaftHarness member, ByteBuffer input) {
        while (input.remaining() >= Integer.BYTES) {
            Message message;
            try {
                message = RaftMessageCodec.readWithoutCopy(ByteBuffer.wrap(LengthPrefixed.getBytes(input)));
                MessageValidator.validate(message, MessageValidator.termMax(0));
            } catch (IllegalArgumentException rejected) {
                return;
            }
            if (message.to().equals(RaftHarness.SELF)
                    && member.core.findContradiction(message).isEmpty()) {
                Output output = member.receive(message);
                if (!output.append().isEmpty()) {
                    member.allDurable();
                }
                member.elapse(100);
                assertThat(member.core.status().lastPosition().term())
                        .as("a member whose log is ahead of its term cannot restart")
                        .isLessThanOrEqualTo(member.core.term());
            }
        }
    }
}
