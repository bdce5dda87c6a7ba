/** The clients that chaos runs and upgrades keep busy. Each records what it saw, for the audits. */
@NullMarked
package io.millrace.cluster.workload;

import org.jspecify.annotations.NullMarked;
