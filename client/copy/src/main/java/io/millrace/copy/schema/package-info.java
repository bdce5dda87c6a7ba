/**
 * The merge of one schema registry into another, for restores, migrations and replays.
 */
@NullMarked
package io.millrace.copy.schema;

import org.jspecify.annotations.NullMarked;
