/** The application's side of an embedded broker. Only the testkit uses it, and it is not a public API. */
@NullMarked
package io.millrace.embedded;

import org.jspecify.annotations.NullMarked;
