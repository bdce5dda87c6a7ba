/** The operations that manage routes. */
@NullMarked
package io.millrace.api.route;

import org.jspecify.annotations.NullMarked;
