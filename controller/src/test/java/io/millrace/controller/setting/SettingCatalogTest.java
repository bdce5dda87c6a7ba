package io.millrace.controller.setting;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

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
}
