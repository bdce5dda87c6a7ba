/**
 * This broker's clients of the controller, which may run on any broker: registration, metadata changes, leadership
 * transfers, producer id blocks and load reports. Start with {@code ControllerClient}.
 */
@NullMarked
package io.millrace.node.cluster.controller;

import org.jspecify.annotations.NullMarked;
