package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Await;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import org.apache.kafka.common.message.FindCoordinatorRequestData;
import org.apache.kafka.common.message.FindCoordinatorResponseData;
import org.apache.kafka.common.message.HeartbeatRequestData;
import org.apache.kafka.common.message.HeartbeatResponseData;
import org.apache.kafka.common.message.JoinGroupRequestData;
import org.apache.kafka.common.message.JoinGroupResponseData;
import org.apache.kafka.common.message.OffsetCommitRequestData;
import org.apache.kafka.common.message.OffsetFetchRequestData;
import org.apache.kafka.common.message.OffsetFetchResponseData;
import org.apache.kafka.common.message.SyncGroupRequestData;
import org.apache.kafka.common.message.SyncGroupResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;

/**
 * Two classic groups whose requests are forwarded to a coordinator that a test then kills. One is stable, and the
 * other has a JoinGroup that the coordinator holds.
 */
final class ClassicGroupProbe implements AutoCloseable {
    private static final int TIMEOUT_SECONDS = 60;

    private final String topic;
    private final Socket connection;
    private final Socket heldConnection;
    private int lastGroup;
    private SyncGroupRequestData stable = new SyncGroupRequestData();

    /** @param address a broker that survives */
    ClassicGroupProbe(String address, String topic) throws IOException {
        this.topic = topic;
        this.connection = connect(address);
        this.heldConnection = connect(address);
    }

    void startGroupsOn(int coordinator) throws IOException {
        stable = startGroupOn(coordinator);
        var offset = new OffsetCommitRequestData.OffsetCommitRequestPartition()
                .setCommittedOffset(5)
                .setCommittedLeaderEpoch(3)
                .setCommittedMetadata("kept");
        call(
                new OffsetCommitRequestData()
                        .setGroupId(stable.groupId())
                        .setMemberId(stable.memberId())
                        .setGenerationIdOrMemberEpoch(stable.generationId())
                        .setTopics(List.of(new OffsetCommitRequestData.OffsetCommitRequestTopic()
                                .setName(topic)
                                .setPartitions(List.of(offset)))),
                7);
        SyncGroupRequestData rebalancing = startGroupOn(coordinator);
        send(heldConnection, join(rebalancing.groupId()), 3);
        assertThat(heartbeatWhile(rebalancing, Errors.NONE)).isEqualTo(Errors.REBALANCE_IN_PROGRESS);
    }

    void checkAfterFailover() throws IOException {
        var held = (JoinGroupResponseData) receive(heldConnection, ApiKeys.JOIN_GROUP, 3);
        assertThat(Errors.forCode(held.errorCode())).isEqualTo(Errors.NOT_COORDINATOR);
        assertThat(heartbeatWhile(stable, Errors.NOT_COORDINATOR))
                .as("no rebalance")
                .isEqualTo(Errors.NONE);
        assertThat(((SyncGroupResponseData) call(stable.setAssignments(List.of()), 3)).assignment())
                .containsExactly(7);
        // An offset keeps its metadata and leader epoch (Kafka pitfall 10).
        var fetched = (OffsetFetchResponseData)
                call(new OffsetFetchRequestData().setGroupId(stable.groupId()).setTopics(null), 5);
        var offset = fetched.topics().get(0).partitions().get(0);
        assertThat(offset.committedOffset()).isEqualTo(5);
        assertThat(offset.committedLeaderEpoch()).isEqualTo(3);
        assertThat(offset.metadata()).isEqualTo("kept");
    }

    /** Starts a group with one member, and returns that member's SyncGroup request. */
    private SyncGroupRequestData startGroupOn(int coordinator) throws IOException {
        String group;
        do {
            group = "classic-" + ++lastGroup;
            assertThat(lastGroup).isLessThan(100_000);
        } while (((FindCoordinatorResponseData) call(new FindCoordinatorRequestData().setKey(group), 2)).nodeId()
                != coordinator);
        var joined = (JoinGroupResponseData) call(join(group), 3);
        var sync = new SyncGroupRequestData()
                .setGroupId(group)
                .setMemberId(joined.memberId())
                .setGenerationId(joined.generationId())
                .setAssignments(List.of(new SyncGroupRequestData.SyncGroupRequestAssignment()
                        .setMemberId(joined.memberId())
                        .setAssignment(new byte[] {7})));
        assertThat(((SyncGroupResponseData) call(sync, 3)).assignment()).containsExactly(7);
        return sync;
    }

    private static JoinGroupRequestData join(String group) {
        var join = new JoinGroupRequestData()
                .setGroupId(group)
                .setProtocolType("connect")
                .setSessionTimeoutMs(300_000)
                .setRebalanceTimeoutMs(300_000);
        join.protocols().add(new JoinGroupRequestData.JoinGroupRequestProtocol().setName("p"));
        return join;
    }

    private Errors heartbeatWhile(SyncGroupRequestData member, Errors result) throws IOException {
        var heartbeat = new HeartbeatRequestData()
                .setGroupId(member.groupId())
                .setMemberId(member.memberId())
                .setGenerationId(member.generationId());
        return Await.until(
                "a heartbeat no longer returns " + result,
                () -> Errors.forCode(((HeartbeatResponseData) call(heartbeat, 3)).errorCode()),
                error -> error != result);
    }

    private static Socket connect(String address) throws IOException {
        int colon = address.lastIndexOf(':');
        Socket socket = new Socket(address.substring(0, colon), Integer.parseInt(address.substring(colon + 1)));
        socket.setSoTimeout(TIMEOUT_SECONDS * 1_000);
        socket.setTcpNoDelay(true);
        return socket;
    }

    private ApiMessage call(ApiMessage request, int version) throws IOException {
        send(connection, request, version);
        return receive(connection, ApiKeys.forId(request.apiKey()), version);
    }

    private static void send(Socket socket, ApiMessage request, int version) throws IOException {
        RequestHeader header = new RequestHeader(ApiKeys.forId(request.apiKey()), (short) version, "probe", 1);
        ByteBuffer frame = RequestUtils.serialize(header.data(), header.headerVersion(), request, (short) version);
        DataOutputStream out = new DataOutputStream(socket.getOutputStream());
        out.writeInt(frame.remaining());
        out.write(frame.array(), frame.arrayOffset(), frame.remaining());
    }

    /** Reads a response whose version is not flexible, so that its header is only the correlation id. */
    private static ApiMessage receive(Socket socket, ApiKeys key, int version) throws IOException {
        DataInputStream in = new DataInputStream(socket.getInputStream());
        ByteBuffer frame = ByteBuffer.wrap(in.readNBytes(in.readInt())).position(Integer.BYTES);
        ApiMessage response = key.messageType.newResponse();
        response.read(new ByteBufferAccessor(frame), (short) version);
        return response;
    }

    @Override
    public void close() throws IOException {
        connection.close();
        heldConnection.close();
    }
}
