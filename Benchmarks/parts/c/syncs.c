// Runs a command whose fsync and fdatasync are slow: `syncs CONTROL COMMAND…`.
// It uses seccomp of Linux 5.19, because Go bypasses libc, and strace slows all other calls too.
// CONTROL is a mapped file of 32-bit words, in µs: {delay, length of a stall, period of stalls, its phase}.
// A sync that begins during a stall waits for its end. The command keeps this process id.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static volatile uint32_t *control;
static int listener;

static void *delay(void *unused) {
    for (;;) {
        struct seccomp_notif call = {0};
        if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call)) continue;
        struct timespec t;
        clock_gettime(CLOCK_MONOTONIC, &t);
        uint32_t stall = control[1], period = control[2];
        uint32_t within = period ? (t.tv_sec * 1000000ULL + t.tv_nsec / 1000 + control[3]) % period : stall;
        uint32_t wait = control[0] + (within < stall ? stall - within : 0);
        if (wait) usleep(wait);
        struct seccomp_notif_resp response = {.id = call.id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
        ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
    }
}

int main(int argc, char **argv) {
    if (argc < 3) return fputs("usage: syncs CONTROL COMMAND...\n", stderr), 2;
    control = mmap(0, 16, PROT_READ, MAP_SHARED, open(argv[1], O_RDONLY | O_CLOEXEC), 0);
    if (control == MAP_FAILED) return perror(argv[1]), 1;
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)};
    // Without this, a filter needs root.
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    // Like a real sync, the wait is not interrupted by Go's signals.
    int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
    listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &(struct sock_fprog){5, filter});
    if (listener < 0) return perror("seccomp"), 1;
    pid_t command = getpid(), child = fork();
    if (child < 0) return perror("fork"), 1;
    if (child) return execvp(argv[2], argv + 2), perror(argv[2]), 1;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != command) return 0;
    pthread_t thread;
    for (int i = 0; i < 3; i++) pthread_create(&thread, 0, delay, 0);
    delay(0);
}
