package io.millrace.controller.metadata;

import io.millrace.controller.setting.Setting;
import io.millrace.controller.setting.SettingType;
import io.millrace.controller.setting.TextType;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The elements to add to and remove from a topic's list settings (KIP-339). The controller applies them to the current
 * values, so that concurrent edits are not lost.
 *
 * @param append comma-separated elements, by setting
 * @param subtract comma-separated elements, by setting
 */
public record ListEdits(Map<String, String> append, Map<String, String> subtract) {
    public static final ListEdits NONE = new ListEdits(Map.of(), Map.of());

    /**
     * Returns {@code set} plus the edited lists.
     *
     * @throws IllegalArgumentException if an edited setting is not a list; the message is meant for the user
     */
    public Map<String, String> addTo(Map<String, String> set, Map<String, String> current) {
        Map<String, String> all = new TreeMap<>(set);
        Stream.concat(append.keySet().stream(), subtract.keySet().stream()).forEach(name -> {
            Setting<?> setting = TopicSetting.CATALOG.named(name);
            if (setting.type().kind() != SettingType.Kind.LIST) {
                throw new IllegalArgumentException("cannot edit the elements of " + name + ", which is not a list");
            }
            Set<String> elements = TextType.elements(
                    current.getOrDefault(name, setting.defaultText().orElse("")));
            elements.addAll(TextType.elements(append.getOrDefault(name, "")));
            elements.removeAll(TextType.elements(subtract.getOrDefault(name, "")));
            all.put(name, String.join(",", elements));
        });
        return all;
    }
}
