package io.millrace.controller.setting;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.controller.metadata.TopicSetting;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SettingCatalogTest {
    private static final Setting<Integer> SIZE =
            Setting.of("size", "log.size", TextType.ints(1, 9), "3", Setting.Scope.TOPIC, "");
    private static final Setting<String> LEGACY =
            Setting.of("legacy", null, TextType.TEXT, null, Setting.Scope.NO_EFFECT, "");

    private final SettingCatalog catalog = new SettingCatalog("topic", List.of(SIZE, LEGACY));

    @Test
    void overrideReplacesDefault() {
        assertThat(catalog.parse(Map.of()).get(SIZE)).isEqualTo(3);
        assertThat(catalog.parse(Map.of("size", " +07 ")).text(SIZE)).isEqualTo("7");
        assertThat(catalog.parse(Map.of("size", "03")).isDefault(SIZE)).isTrue();
    }

    @Test
    void errorNamesTheSettingAndItsRange() {
        assertThatThrownBy(() -> catalog.parse(Map.of("size", "10")))
                .hasMessage("size must be a number from 1 to 9, not 10");
    }

    @Test
    void aliasFindsSettingButCannotBeStored() {
        assertThat(catalog.findByAlias("log.size")).contains(SIZE);
        assertThatThrownBy(() -> catalog.parse(Map.of("log.size", "1")))
                .hasMessage("unknown topic setting log.size; valid settings are size");
    }

    @Test
    void namesAreOrderedAndUnique() {
        assertThat(catalog.names()).containsExactly("size", "legacy");
        assertThatThrownBy(() -> new SettingCatalog("topic", List.of(SIZE, SIZE)))
                .hasMessage("size is defined twice");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "delete.retention.ms | ' +0086400000 ' | 86400000",
                "retention.ms | '-1 ' | -1",
                "retention.ms | ' unlimited' | unlimited",
                "retention.ms | 09223372036854775807 | 9223372036854775807",
                "max.message.bytes | \u0661\u0662 | 12",
                "cleanup.policy | ' delete , compact,delete' | delete,compact",
                "compression.types | 'zstd, none' | zstd,none",
                "remote.storage.enable | 'TRUE ' | true",
                "deduplication.window.ms | ' off' | off",
                "deduplication.window.ms | 0100 | 100",
                "min.cleanable.dirty.ratio | 00.000100 | 1.0E-4",
                "cleanup.policy | ' delete,,' | ' delete,,'",
                "unknown | ' 1' | ' 1'"
            })
    void canonicalFormKeepsOnlyWhatToolsCompare(String name, String written, String stored) {
        assertThat(TopicSetting.CATALOG.canonical(name, written)).isEqualTo(stored);
        assertThat(TopicSetting.CATALOG.canonical(name, stored)).isEqualTo(stored);
    }

    @Test
    void onlyANewValueMustBeShort() {
        Map<String, String> stored = Map.of("legacy", "x".repeat(513));

        catalog.checkNewValues(stored, stored);

        assertThatThrownBy(() -> catalog.checkNewValues(Map.of(), stored))
                .hasMessage("legacy has 513 characters; the limit is 512");
    }
}
