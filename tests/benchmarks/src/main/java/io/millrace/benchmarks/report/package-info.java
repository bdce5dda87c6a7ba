/** The samples that all benchmarks record, and the tables and the chart that are made from them. */
@NullMarked
package io.millrace.benchmarks.report;

import org.jspecify.annotations.NullMarked;
