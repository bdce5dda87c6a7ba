/** Real disks that tests can hang, fill and cut off from power, and the tests that use them. */
@NullMarked
package io.millrace.cluster.disk;

import org.jspecify.annotations.NullMarked;
