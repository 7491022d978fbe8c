// Sends each GET on a new TLS connection to 127.0.0.1. Run by `Benchmarks/compare tls`.
//
//     handshakes PORT PATH CLIENTS SECONDS new|resumed CIPHER
//
// h2load neither controls nor reports resumption. This program counts each handshake of the other kind, or with
// another cipher, as unexpected. Like h2load, it does not verify the certificate chain. Prints a JSON object.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { buckets = 1 << 20, bucket_us = 10 };

static atomic_long histogram[buckets], requests, refused, broken, unexpected;
static struct sockaddr_in server;
static SSL_CTX *context;
static char request[1024];
static const char *cipher;
static bool resumes;
static long deadline;

static long now_us(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

// Returns whether the response was 200, and counts the failure otherwise.
static bool exchange(SSL *link, int fd, bool is_first) {
    char response[4096] = "";
    if (connect(fd, (struct sockaddr *)&server, sizeof server) != 0 || SSL_connect(link) != 1 ||
        SSL_write(link, request, (int)strlen(request)) <= 0 || SSL_read(link, response, sizeof response) <= 0) {
        broken++;
        return false;
    }
    bool is_success = strncmp(response, "HTTP/1.1 200", 12) == 0;
    if (!is_success) refused++;
    if (SSL_session_reused(link) != (resumes && !is_first) || strcmp(SSL_get_cipher(link), cipher)) unexpected++;
    // The server closes first, so that the client's ports are free again at once.
    while (SSL_read(link, response, sizeof response) > 0) {}
    while (read(fd, response, sizeof response) > 0) {}
    // OpenSSL does not resume a session that ended without a shutdown.
    SSL_set_shutdown(link, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
    return is_success;
}

static void *client(void *unused) {
    SSL_SESSION *session = NULL;
    for (long began; (began = now_us()) < deadline;) {
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = 5}, sizeof(struct timeval));
        SSL *link = SSL_new(context);
        SSL_set_fd(link, fd);
        SSL_set_session(link, session);
        bool is_success = exchange(link, fd, session == NULL);
        SSL_SESSION_free(session);
        session = resumes && is_success ? SSL_get1_session(link) : NULL;
        SSL_free(link);
        close(fd);
        if (!is_success) continue;
        long bucket = (now_us() - began) / bucket_us;
        histogram[bucket < buckets ? bucket : buckets - 1]++;
        requests++;
    }
    SSL_SESSION_free(session);
    return unused;
}

static long percentile(int percent) {
    long bucket = 0;
    for (long seen = 0; seen * 100 < requests * percent; bucket++) seen += histogram[bucket];
    return bucket * bucket_us;
}

int main(int count, char **arguments) {
    int clients = count == 7 ? atoi(arguments[3]) : 0;
    if (clients < 1) {
        fputs("usage: handshakes PORT PATH CLIENTS SECONDS new|resumed CIPHER\n", stderr);
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    server.sin_family = AF_INET;
    server.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    server.sin_port = htons(atoi(arguments[1]));
    snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n",
             arguments[2]);
    resumes = strcmp(arguments[5], "resumed") == 0;
    cipher = arguments[6];
    context = SSL_CTX_new(TLS_client_method());
    pthread_t *threads = calloc(clients, sizeof *threads);
    long began = now_us();
    deadline = began + (long)(atof(arguments[4]) * 1e6);
    for (int i = 0; i < clients; i++) {
        if (context && threads && pthread_create(&threads[i], NULL, client, NULL) == 0) continue;
        fputs("handshakes: cannot start the clients\n", stderr);
        _exit(1);
    }
    for (int i = 0; i < clients; i++) pthread_join(threads[i], NULL);
    long took = now_us() - began;
    printf("{\"requests\":%ld,\"microseconds\":%ld,\"p50\":%ld,\"p99\":%ld,\"max\":%ld,"
           "\"refused\":%ld,\"broken\":%ld,\"unexpected handshakes\":%ld}\n",
           (long)requests, took, percentile(50), percentile(99), percentile(100), (long)refused, (long)broken,
           (long)unexpected);
    return 0;
}
