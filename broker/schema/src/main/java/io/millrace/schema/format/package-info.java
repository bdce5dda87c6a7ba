/** What all schema languages have in common. */
@NullMarked
package io.millrace.schema.format;

import org.jspecify.annotations.NullMarked;
