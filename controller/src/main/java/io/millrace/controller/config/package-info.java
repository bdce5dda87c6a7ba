/**
 * The controller's settings, and the interface through which it reads and validates the configuration of its broker.
 * Start with {@code ControllerSettings}.
 */
@NullMarked
package io.millrace.controller.config;

import org.jspecify.annotations.NullMarked;
