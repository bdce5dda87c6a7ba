package io.millrace.docs;

import io.millrace.controller.setting.Setting;
import io.millrace.coordinator.share.protocol.ShareSettings;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Generates {@code share-group-settings.md} from {@link ShareSettings#CATALOG}. */
class ShareSettingsReferenceTest {
    @Test
    void pageMatchesCatalog() throws IOException {
        Map<String, String> kafkaDefaults =
                ShareSettings.of(ShareSettings.KAFKA).values();
        Map<String, String> sqsDefaults =
                ShareSettings.of(Map.of("defaults", "sqs")).values();
        StringBuilder page = new StringBuilder("# Share group settings\n\n")
                .append(
                        "The guide to work queues shows how to [configure a group](../guides/queues.md#configure-a-group).\n\n");
        for (Setting<?> setting : ShareSettings.CATALOG.all()) {
            String byDefault = setting.defaultText().orElseThrow();
            page.append("## `" + setting.name() + "`\n\n")
                    .append(ReferencePage.markdown(setting.description()))
                    .append("- Values: " + setting.type().expected() + "\n")
                    .append("- Default: " + (byDefault.isEmpty() ? "none" : "`" + byDefault + "`") + "\n");
            if (!byDefault.equals(kafkaDefaults.get(setting.name()))) {
                page.append("- Default in a Kafka client's group: `" + kafkaDefaults.get(setting.name()) + "`\n");
            }
            if (!byDefault.equals(sqsDefaults.get(setting.name()))) {
                page.append("- Default in an SQS client's group: `" + sqsDefaults.get(setting.name()) + "`\n");
            }
            setting.kafkaAlias().ifPresent(alias -> page.append("- In Kafka: `" + alias + "`\n"));
            page.append('\n');
        }
        ReferencePage.verify("share-group-settings.md", "`ShareSettings`", page.toString());
    }
}
