/**
 * Object stores for tiered storage and backups. {@code ObjectStores} opens one from its URL.
 */
@NullMarked
package io.millrace.objectstore;

import org.jspecify.annotations.NullMarked;
