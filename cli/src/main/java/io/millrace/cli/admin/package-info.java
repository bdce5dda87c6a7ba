/**
 * The commands that inspect and manage topics, consumer groups, brokers and the cluster. {@code TopicCommands} is a
 * typical example.
 */
@NullMarked
package io.millrace.cli.admin;

import org.jspecify.annotations.NullMarked;
