/**
 * The applications of the soak test. They use Millrace's, Kafka's and Amazon's clients, with their default settings.
 */
@NullMarked
package io.millrace.cluster.soak.application;

import org.jspecify.annotations.NullMarked;
