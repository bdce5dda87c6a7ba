package io.millrace.raft.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.millrace.raft.core.RaftHarness;
import io.millrace.raft.membership.Membership.Member;
import io.millrace.raft.membership.Membership.MemberType;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class MembershipCodecTest {
    @Property
    void membershipRoundTrips(
            @ForAll @Size(max = 9) List<Integer> nodes,
            @ForAll List<MemberType> types,
            @ForAll List<Long> incarnations) {
        TreeMap<NodeId, Member> members = new TreeMap<>();
        members.put(new NodeId(1), new Member(MemberType.VOTER, 0));
        for (int i = 0; i < Math.min(nodes.size(), Math.min(types.size(), incarnations.size())); i++) {
            members.put(new NodeId(nodes.get(i)), new Member(types.get(i), incarnations.get(i)));
        }
        if (members.values().stream().anyMatch(member -> member.type() == MemberType.VOTER)) {
            Membership membership = new Membership(members);
            assertThat(MembershipCodec.decode(MembershipCodec.encode(membership)))
                    .isEqualTo(membership);
        }
    }

    @Test
    void rejectsInvalidEncodings() {
        byte[] valid = MembershipCodec.encode(RaftHarness.voters(1, 2)).toByteArray();
        byte[] newer = valid.clone();
        newer[0] = 2;
        byte[] unknownType = valid.clone();
        unknownType[9] = 9;
        for (byte[] invalid : List.of(new byte[0], newer, unknownType, Arrays.copyOf(valid, valid.length - 1))) {
            assertThatIllegalArgumentException().isThrownBy(() -> MembershipCodec.decode(Payload.wrap(invalid)));
        }
    }
}
