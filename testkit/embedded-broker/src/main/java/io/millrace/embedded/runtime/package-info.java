/** The broker's side of an embedded broker. These classes run in the broker's class loader. */
@NullMarked
package io.millrace.embedded.runtime;

import org.jspecify.annotations.NullMarked;
