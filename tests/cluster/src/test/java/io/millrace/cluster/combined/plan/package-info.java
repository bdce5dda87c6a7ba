/** What a seed of the combined test selects, and what its runs have covered. */
@NullMarked
package io.millrace.cluster.combined.plan;

import org.jspecify.annotations.NullMarked;
