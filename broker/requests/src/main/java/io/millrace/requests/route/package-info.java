/** The operations that manage routes. */
@NullMarked
package io.millrace.requests.route;

import org.jspecify.annotations.NullMarked;
