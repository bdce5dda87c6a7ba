/** The operations that begin, end and inspect transactions. */
@NullMarked
package io.millrace.requests.transaction;

import org.jspecify.annotations.NullMarked;
