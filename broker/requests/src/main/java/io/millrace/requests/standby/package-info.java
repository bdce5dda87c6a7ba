/** The broker's side of standby clusters (decision 078). The copier and the switches are in the CLI. */
@NullMarked
package io.millrace.requests.standby;

import org.jspecify.annotations.NullMarked;
