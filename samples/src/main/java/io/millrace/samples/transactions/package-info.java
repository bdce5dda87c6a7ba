/** Runnable examples of atomic changes, across topics and together with a database. */
@NullMarked
package io.millrace.samples.transactions;

import org.jspecify.annotations.NullMarked;
