/** The operations that begin, end and inspect transactions. */
@NullMarked
package io.millrace.api.transaction;

import org.jspecify.annotations.NullMarked;
