/**
 * The broker's data directory and its free space. Start with {@code DataDirectory}, which locks the directory and
 * checks its owner and format version. {@code DiskMonitor} measures the free space and publishes it in a
 * {@code DiskReport}, which replicas and listeners read.
 */
@NullMarked
package io.millrace.node.storage;

import org.jspecify.annotations.NullMarked;
