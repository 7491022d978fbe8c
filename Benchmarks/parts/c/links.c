// A packet switch with delay and loss, for kernels without netem: `links CONTROL FD…`.
// Each FD is the tun device of host 1, 2, …, whose address ends in that number.
// CONTROL is a mapped file of 32-bit words: [from][to]{delay in µs, loss per million}, for 8 × 8 hosts.
#define _GNU_SOURCE
#include <fcntl.h>
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

struct packet { struct packet *next; int64_t due; int size; char bytes[]; };
static struct { struct packet *first, *last; } queues[8][8];

static int64_t now(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000000LL + t.tv_nsec / 1000;
}

int main(int argc, char **argv) {
    volatile uint32_t (*link)[8][2] = mmap(0, 512, PROT_READ, MAP_SHARED, open(argv[1], O_RDONLY), 0);
    int hosts = argc - 2;
    struct pollfd tuns[8];
    static char buffer[65536];
    prctl(PR_SET_TIMERSLACK, 1000);
    for (int i = 1; i <= hosts; i++) tuns[i] = (struct pollfd){atoi(argv[i + 1]), POLLIN, 0};
    for (;;) {
        int64_t time = now(), wait = 500000;
        for (int from = 1; from <= hosts; from++)
            for (int to = 1; to <= hosts; to++) {
                struct packet *p;
                while ((p = queues[from][to].first) && p->due <= time) {
                    (void)!write(tuns[to].fd, p->bytes, p->size);
                    queues[from][to].first = p->next;
                    free(p);
                }
                if (p && p->due - time < wait) wait = p->due - time;
            }
        ppoll(tuns + 1, hosts, &(struct timespec){0, wait * 1000}, 0);
        for (int from = 1; from <= hosts; from++)
            for (int n = 0; tuns[from].revents && n < 64; n++) {
                int size = read(tuns[from].fd, buffer, sizeof buffer);
                if (size < 20) break;
                // The last byte of the destination in the header of IPv4.
                int to = buffer[19];
                if ((buffer[0] & 0xf0) != 0x40 || to < 1 || to > hosts) continue;
                if (random() % 1000000 < link[from][to][1]) continue;
                struct packet *p = malloc(sizeof *p + size);
                *p = (struct packet){0, now() + link[from][to][0], size};
                memcpy(p->bytes, buffer, size);
                *(queues[from][to].first ? &queues[from][to].last->next : &queues[from][to].first) = p;
                queues[from][to].last = p;
            }
    }
}
