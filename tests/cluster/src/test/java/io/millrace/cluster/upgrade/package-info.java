/** The upgrade from the previous release that {@code .ci/upgrade} runs. */
@NullMarked
package io.millrace.cluster.upgrade;

import org.jspecify.annotations.NullMarked;
