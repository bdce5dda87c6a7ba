/** The writers and readers of the combined test. They only record what happens, and the model judges it. */
@NullMarked
package io.millrace.cluster.combined.client;

import org.jspecify.annotations.NullMarked;
