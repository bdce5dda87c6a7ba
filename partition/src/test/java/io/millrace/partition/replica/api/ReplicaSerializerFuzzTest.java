package io.millrace.partition.replica.api;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.ExtendedActorSystem;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.javadsl.Adapter;
import com.code_intelligence.jazzer.junit.FuzzTest;
import io.millrace.raft.RaftFixtures;
import java.io.NotSerializableException;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;

@Tag("slow")
class ReplicaSerializerFuzzTest {
    private static final List<String> MANIFESTS =
            List.of("O p ph f2 fa o2 s t rt rtn c rc rp2 rp3 rs rf ro2 rn rr rl ru rd ri rx".split(" ", -1));
    private static final ActorTestKit KIT = ActorTestKit.create("fuzz", RaftFixtures.CONFIG);
    private static final ReplicaSerializer SERIALIZER =
            new ReplicaSerializer((ExtendedActorSystem) Adapter.toClassic(KIT.system()));

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    /** The first byte of the input selects the manifest. */
    @FuzzTest(maxDuration = "30s")
    void malformedInputIsNotSerializable(byte[] input) {
        if (input.length == 0) {
            return;
        }
        String manifest = MANIFESTS.get(Byte.toUnsignedInt(input[0]) % MANIFESTS.size());
        try {
            Object message = SERIALIZER.fromBinary(Arrays.copyOfRange(input, 1, input.length), manifest);
            assertThat(SERIALIZER.manifest(message)).isIn(MANIFESTS);
        } catch (NotSerializableException rejected) {
            // The receiver drops the message.
        }
    }
}
