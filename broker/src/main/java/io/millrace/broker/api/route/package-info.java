/** The operations that manage routes. */
@NullMarked
package io.millrace.broker.api.route;

import org.jspecify.annotations.NullMarked;
