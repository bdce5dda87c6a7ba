/**
 * Types that producers, consumers and admin clients share. Calls fail with {@code MillraceException}. Its error code
 * shows whether a retry can succeed and whether the request may have been applied.
 */
@NullMarked
package io.millrace.client.common;

import org.jspecify.annotations.NullMarked;
