/**
 * Loading and validation of the broker's settings.
 *
 * <pre>
 *  reference.conf  &lt;  --config FILE  &lt;  environment  &lt;  -Dkey=value
 *        │
 *  SettingsLoader   merges the sources into one Config that tracks each value's origin
 *        │
 *  SettingsReader   validates each value with its type in BrokerCatalog, checks combinations, and collects all errors
 *        │
 *  BrokerSettings   immutable and valid; AkkaOverlay derives Akka's settings from it
 * </pre>
 *
 * <p>{@code LiveSettings} applies the dynamic settings on top and validates the result in the same way.
 *
 * <p>No setting is silently ignored. A key that is not in {@code reference.conf} is an error.
 */
@NullMarked
package io.millrace.node.config;

import org.jspecify.annotations.NullMarked;
