/*
 * A library for LD_PRELOAD. Every fsync fails with EIO while the file that FAIL_FSYNC_FILE names exists, and takes
 * DELAY_MILLIS longer while the file that SLOW_FSYNC_FILE names exists.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_on(const char *variable) {
    const char *flag = getenv(variable);
    return flag != NULL && access(flag, F_OK) == 0;
}

static int flush(long call, int fd) {
    if (is_on("FAIL_FSYNC_FILE")) {
        errno = EIO;
        return -1;
    }
    if (is_on("SLOW_FSYNC_FILE")) {
        usleep(DELAY_MILLIS * 1000);
    }
    return syscall(call, fd);
}

int fsync(int fd) { return flush(SYS_fsync, fd); }

int fdatasync(int fd) { return flush(SYS_fdatasync, fd); }
