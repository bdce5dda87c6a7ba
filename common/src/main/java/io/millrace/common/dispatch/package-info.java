/** Executors for Akka dispatchers. */
@org.jspecify.annotations.NullMarked
package io.millrace.common.dispatch;
