package io.millrace.coordinator.share.lane;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.core.Appender;
import io.millrace.coordinator.format.StoredLaneChunk;
import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.format.StoredLanes;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LaneTableTest {
    private static final PartitionKey PARTITION = new PartitionKey(1, 0);
    private static final Lane.Id LANE = new Lane.Id(Kind.FLOW, 0, "", 0, 0);

    /** A key that a lane seems to hold keeps its retry in memory. One repeated key once did that to all the others. */
    @ParameterizedTest
    @ValueSource(ints = {3, 50, 2_000})
    void laneHoldsEveryRemainingKeyAndNoMoreKeysThanMessages(int keyCount) {
        List<Long> keys = new Random(1)
                .longs(200, 1, keyCount)
                .map(key -> key << Integer.SIZE)
                .boxed()
                .toList();
        LaneTable live = new LaneTable();
        LaneTable replayed = new LaneTable();
        for (int offset = 0; offset < keys.size(); offset++) {
            LaneTable.Appender scan = live.new Appender(0);
            scan.add(
                    PARTITION,
                    LANE,
                    StoredShareMessage.newBuilder()
                            .setOffset(offset)
                            .setKeyHash(keys.get(offset))
                            .build(),
                    true);
            replayed.apply(scan.finish().orElseThrow().build());
        }
        StoredLaneChunk chunk =
                live.chunksOf(PARTITION).findFirst().orElseThrow().toStored();
        LaneTable restored = new LaneTable();
        restored.apply(StoredLanes.newBuilder().addChunks(chunk).build());

        for (LaneTable table : List.of(live, replayed, restored)) {
            for (int first = 1; first < keys.size(); first++) {
                table.apply(StoredLanes.newBuilder()
                        .addTrims(StoredLanes.Trim.newBuilder()
                                .setId(chunk.getId())
                                .setFirstOffset(first))
                        .build());
                assertThat(keys.stream().distinct().filter(key -> table.holding(PARTITION, Kind.FLOW, key) != null))
                        .containsAll(keys.subList(first, keys.size()))
                        .hasSizeLessThanOrEqualTo(keys.size() - first);
            }
        }
    }
}
