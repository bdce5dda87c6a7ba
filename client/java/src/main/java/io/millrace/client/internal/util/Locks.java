package io.millrace.client.internal.util;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;

/** Helpers for locks that are held while code of the application runs. */
public final class Locks {
    private Locks() {}

    /**
     * Acquires a lock, or returns false after the timeout. An interrupt does not end the wait and stays pending,
     * because an application often closes its clients on a thread that was interrupted.
     */
    public static boolean tryLock(Lock lock, Duration timeout) {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return lock.tryLock(deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
