/** The identifiers and values that clients and brokers share. */
@NullMarked
package io.millrace.protocol;

import org.jspecify.annotations.NullMarked;
