/**
 * The boundary between the log and the file system. {@code Disk} holds the directories of all replicas of a broker,
 * {@code Storage} is one such directory, and {@code StorageFile} is a file in it. Tests substitute implementations
 * that crash, stall or fill up. File operations block.
 */
@NullMarked
package io.millrace.raft.log.storage;

import org.jspecify.annotations.NullMarked;
