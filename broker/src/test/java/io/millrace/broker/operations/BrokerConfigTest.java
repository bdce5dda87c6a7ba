package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.BrokerSetting;
import io.millrace.protocol.v1.DescribeBrokerConfigRequest;
import io.millrace.protocol.v1.DescribeBrokerConfigResponse;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.testing.Await;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests for dynamic broker settings. */
@Tag("slow")
class BrokerConfigTest extends SingleBrokerTestBase {
    private static AlterBrokerConfigRequest.Builder config() {
        return AlterBrokerConfigRequest.newBuilder();
    }

    private static DescribeBrokerConfigResponse describe() {
        return admin.describeBrokerConfig(DescribeBrokerConfigRequest.getDefaultInstance());
    }

    private static BrokerSetting setting(String key) {
        return describe().getSettingsList().stream()
                .filter(setting -> setting.getKey().equals(key))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void dynamicLimitAppliesFromNextRequestUntilUnset() {
        String topic = newTopicWith(Map.of());
        String key = "millrace.max-message-size";
        admin.alterBrokerConfig(config().putSettings(key, "2 KiB").build());
        assertThat(setting(key))
                .isEqualTo(BrokerSetting.newBuilder()
                        .setKey(key)
                        .setValue("2 KiB")
                        .setOrigin(BrokerSetting.Origin.DYNAMIC)
                        .setLocation("all brokers")
                        .setLive(true)
                        .build());
        GrpcError error = failure(() -> messages.produce(records(topic, 0, value("x".repeat(3_000)))));
        assertThat(error.reason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
        assertThat(error.data()).containsEntry("limit_bytes", "2048");

        int self = describe().getBrokerId();
        admin.alterBrokerConfig(config().setBrokerId(self)
                .putSettings("max-message-size", "4 KiB")
                .build());
        messages.produce(records(topic, 0, value("x".repeat(3_000))));
        assertThat(describe().getOverridesList())
                .extracting(overrides -> overrides.getSettingsMap().toString())
                .containsExactly("{max-message-size=2 KiB}", "{max-message-size=4 KiB}");

        admin.alterBrokerConfig(
                config().setBrokerId(self).addResetSettings("max-message-size").build());
        AlterBrokerConfigRequest unset =
                config().addResetSettings("max-message-size").build();
        assertThat(admin.alterBrokerConfig(unset).getChanged()).isTrue();
        assertThat(admin.alterBrokerConfig(unset).getChanged())
                .as("the setting was already unset")
                .isFalse();
        messages.produce(records(topic, 0, value("x".repeat(5_000))));
        assertThat(describe().getOverridesList()).isEmpty();
        assertThat(setting(key).getOrigin()).isEqualTo(BrokerSetting.Origin.DEFAULT);
        assertThat(setting("millrace.client.port").getLive()).isFalse();
    }

    /** The broker registers again automatically. */
    @Test
    void capacityChangeIsPropagatedToCluster() throws Exception {
        admin.alterBrokerConfig(config().putSettings("capacity-percent", "250").build());
        awaitCapacity(250);
        admin.alterBrokerConfig(config().addResetSettings("capacity-percent").build());
        awaitCapacity(100);
    }

    private static void awaitCapacity(int percent) {
        Await.untilAsserted(
                () -> assertThat(broker.http("/api/v1/brokers").body()).contains("\"capacityPercent\" : " + percent));
    }

    @Test
    void invalidSettingChangesAreRejected() {
        assertThat(rejectionMessage(config().putSettings("client.port", "9")))
                .contains("client.port cannot be changed at runtime");
        assertThat(rejectionMessage(config().putSettings("clinet.port", "9")))
                .contains("unknown broker setting clinet.port");
        assertThat(rejectionMessage(config().addResetSettings("clinet.port")))
                .contains("unknown broker setting clinet.port");
        assertThat(rejectionMessage(config().putSettings("reassignment.max-per-broker", "many")))
                .contains("reassignment.max-per-broker");
        assertThat(failure(() -> admin.alterBrokerConfig(config().setBrokerId(99)
                                .putSettings("reassignment.max-per-broker", "2")
                                .build()))
                        .reason())
                .isEqualTo(ErrorReason.UNKNOWN_BROKER);
        assertThat(describe().getOverridesList()).isEmpty();
    }

    private static String rejectionMessage(AlterBrokerConfigRequest.Builder request) {
        var thrown = org.assertj.core.api.Assertions.catchThrowableOfType(
                io.grpc.StatusRuntimeException.class, () -> admin.alterBrokerConfig(request.build()));
        assertThat(errorOf(thrown).reason()).isEqualTo(ErrorReason.INVALID_REQUEST);
        return String.valueOf(thrown.getStatus().getDescription());
    }
}
