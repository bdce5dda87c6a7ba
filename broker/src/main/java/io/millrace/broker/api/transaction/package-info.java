/** The operations that begin, end and inspect transactions. */
@NullMarked
package io.millrace.broker.api.transaction;

import org.jspecify.annotations.NullMarked;
