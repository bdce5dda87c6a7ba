package io.millrace.coordinator.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.millrace.coordinator.classic.ClassicFixtures;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.format.StoredKafkaConsumer;
import io.millrace.coordinator.format.StoredLastMarker;
import io.millrace.coordinator.format.StoredPendingOffset;
import io.millrace.coordinator.group.state.GroupRecords;
import io.millrace.coordinator.group.state.GroupTable;
import io.millrace.coordinator.group.state.Member;
import io.millrace.coordinator.group.state.MemberSettings;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Pins the format of {@code __groups}. Later versions must decode these bytes to the same records. */
class GroupRecordCodecTest {
    private static final PartitionKey PARTITION = new PartitionKey(7, 1);

    private final RecordCodec<KeyedRecord<StoredGroupRecord>> codec = GroupRecords.CODEC;

    private static Bytes bytes(String hex) {
        return Bytes.wrap(HexFormat.of().parseHex(hex.replace(" ", "")));
    }

    private void assertFormat(KeyedRecord<StoredGroupRecord> record, String hex) throws IOException {
        assertThat(codec.decode("g", bytes(hex))).contains(record);
        assertThat(codec.encode(record)).isEqualTo(bytes(hex));
    }

    @Test
    void recordsHaveStableBytes() throws IOException {
        assertFormat(GroupRecords.group("g", 3, 4), "0a04 0803 1004");
        assertFormat(GroupRecords.groupTombstone("g"), "1200");
        assertFormat(GroupRecords.memberTombstone("g", "m"), "2201 6d");
        assertFormat(
                GroupRecords.offset("g", new OffsetAndMetadata(5, "x").toStored(PARTITION)),
                "2a0b 0a0408071001 1005 1a0178");
        assertFormat(GroupRecords.offsetTombstone("g", PARTITION), "3204 08071001");
        assertFormat(GroupRecords.damaged("g"), "3a00");
    }

    @Test
    void recordsOfTransactionsHaveStableBytes() throws IOException {
        assertFormat(
                GroupRecords.pendingOffset(
                        "g",
                        StoredPendingOffset.newBuilder()
                                .setProducerId(9)
                                .setTransactionNumber(3)
                                .setOffset(new OffsetAndMetadata(5, "x").toStored(PARTITION))
                                .setSequence(2)
                                .build()),
                "4a13 0809 1003 1a0b 0a0408071001 1005 1a0178 2002");
        assertFormat(GroupRecords.pendingOffsetTombstone("g", 9, PARTITION), "520a 0809 1a06 0a0408071001");
        var marker = StoredLastMarker.newBuilder().setProducerId(9).setTransactionNumber(3);
        assertFormat(GroupRecords.marker("g", marker.build()), "5a04 0809 1003");
        assertFormat(GroupRecords.marker("g", marker.setAccount("u").build()), "5a07 0809 1003 220175");
        assertFormat(GroupRecords.markerTombstone("g", 0), "6000");
        assertFormat(GroupRecords.barrier("g"), "6a00");
    }

    @Test
    void memberHasStableBytes() throws IOException {
        var subscriber = Optional.of(new MemberSettings.Subscriber("u", "h"));
        Member member = new Member(
                new MemberSettings(new TreeSet<>(Set.of("t")), "p", "i", "r", "a", 10, 11, subscriber),
                9,
                new TreeSet<>(Set.of(PARTITION)),
                List.of(new Member.HeldPartition(PARTITION, 2)),
                List.of(new Member.HeldPartition(new PartitionKey(7, 2), 3)),
                true,
                Optional.of(StoredKafkaConsumer.newBuilder()
                        .setClientId("c")
                        .setClientHost("h")
                        .setPreviousEpoch(8)
                        .build()),
                Optional.empty());

        assertFormat(
                GroupRecords.member("g", "m", member),
                "1a46 0a016d 1009 1a0408071001 22080a04080710011002 2a080a04080710021003 3001 3a0174 420170 4a0169"
                        + " 520172 5a0161 600a 680b 72060a0175120168 7a080a01631201681808");
    }

    /** Pitfall 10. The next coordinator has only what the log has. */
    @Test
    void offsetKeepsItsMetadataAndLeaderEpoch() throws IOException {
        assertFormat(
                GroupRecords.offset("g", new OffsetAndMetadata(5, "x", 0).toStored(PARTITION)),
                "2a0d 0a0408071001 1005 1a0178 2000");
    }

    @Test
    void classicGroupHasStableBytesInEveryPhase() throws IOException {
        List<ClassicMember.Protocol> protocols = List.of(
                ClassicFixtures.protocol("sticky", ByteString.copyFromUtf8("s")),
                ClassicFixtures.protocol("range", ByteString.EMPTY));
        List<ClassicMember> members = List.of(
                ClassicFixtures.member("b", "i", "c", "h", 10, 11, protocols).toBuilder()
                        .setAssignment(ByteString.copyFromUtf8("p"))
                        .build(),
                ClassicFixtures.member("a", "", "", "", 12, 13, protocols));
        List<String> phases = List.of("EMPTY", "PREPARING_REBALANCE", "COMPLETING_REBALANCE", "STABLE");
        for (int number = 0; number < phases.size(); number++) {
            var metadata = ClassicGroupMetadata.newBuilder()
                    .setGeneration(4)
                    .setPhase(ClassicGroupMetadata.Phase.valueOf(phases.get(number)))
                    .setProtocolType("t")
                    .setProtocol("r")
                    .setLeader("a")
                    .addAllMembers(members)
                    .build();
            String protocolsHex = " 3a0b 0a06737469636b79 120173 3a07 0a0572616e6765";
            assertFormat(
                    GroupRecords.classic("g", metadata),
                    (number == 0 ? "4255 0804" : "4257 0804 100" + number) + " 1a0174 220172 2a0161"
                            + " 3229 0a0162 120169 1a0163 220168 280a 300b" + protocolsHex + " 420170"
                            + " 321d 0a0161 280c 300d" + protocolsHex);
        }
    }

    @Test
    void unknownFieldsAreIgnoredAndAbsentOnesHaveDefaults() throws IOException {
        GroupTable table = new GroupTable();
        table.apply(codec.decode("g", bytes("0a05 0803 f80701 f80701")).orElseThrow());
        assertThat(table.records()).containsExactly(GroupRecords.group("g", 3, 0));
    }

    @Test
    void typeOfALaterVersionIsSkipped() throws IOException {
        assertThat(codec.decode("g", bytes("fa0702 0801"))).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "0a04 08", "0801", "ffffffff", "2201 ff"})
    void malformedValueIsNotMistakenForALaterType(String hex) {
        assertThatThrownBy(() -> codec.decode("g", bytes(hex))).isInstanceOf(IOException.class);
    }

    @ParameterizedTest
    @ValueSource(strings = {"4202 1004", "4202 3200"})
    void classicGroupWithAnUnknownPhaseOrWithoutProtocolsIsMalformed(String hex) {
        assertThatThrownBy(() -> codec.decode("g", bytes(hex))).hasMessageContaining("the classic group");
    }
}
