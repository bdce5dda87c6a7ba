/**
 * The export of what a switch between clusters leaves behind, and its replay in the new primary.
 */
@NullMarked
package io.millrace.copy.replay;

import org.jspecify.annotations.NullMarked;
