/**
 * The typed definition of a setting, like Kafka's {@code ConfigDef} (docs/dev/codebase.md#settings). Brokers, topics
 * and groups each list theirs in a {@code SettingCatalog}. The package is pure. Start with {@code Setting}.
 */
@NullMarked
package io.millrace.controller.setting;

import org.jspecify.annotations.NullMarked;
