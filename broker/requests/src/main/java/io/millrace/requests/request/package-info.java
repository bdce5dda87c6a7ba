/**
 * What all operations share: the context of the caller, parsing, timeouts, access checks and error descriptions.
 */
@NullMarked
package io.millrace.requests.request;

import org.jspecify.annotations.NullMarked;
