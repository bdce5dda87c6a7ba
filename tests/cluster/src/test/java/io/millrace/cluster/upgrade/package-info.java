/** The upgrades from earlier builds that {@code .ci/upgrade} runs. */
@NullMarked
package io.millrace.cluster.upgrade;

import org.jspecify.annotations.NullMarked;
