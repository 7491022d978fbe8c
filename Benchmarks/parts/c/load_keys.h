// The keys of load.c: their names, and how often each one is requested. Keys are numbered from 0.
#include <math.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

enum shape { SHORT, REGISTRY };
// The first three characters of a short key.
static const char *root;
enum { key_max = 120, keys_max = 10000000, folder_count = 1000 };

// Maps the numbers below `count` onto each other in a scattered order. The factor is a prime above `keys_max`, so no
// two numbers have the same result.
static long scatter(long number, long count) { return number * 2654435761 % count; }

// A 24-byte key in one of 1,000 folders, such as `svc/team-234/key-0001234`. Returns its length.
static int format_short_key(char *out, long number) {
    return sprintf(out, "%.3s/team-%03ld/key-%07ld", root, number % folder_count, number);
}

// A key such as `/registry/pods/production-team-017/checkout-service-9e3779b1-377a1f`. As in Kubernetes, the replicas
// of a deployment differ only in their last few bytes. Returns the key's length.
static int format_registry_key(char *out, long number) {
    enum { kind_count = 5, namespace_count = 200, application_count = 4, replicas = 20 };
    static const char *kinds[kind_count] = {"pods", "events", "configmaps", "endpointslices", "persistentvolumeclaims"};
    static const char *applications[application_count] = {
        "checkout-service", "checkout-service-canary", "ingress-controller", "recommendation-worker"};
    long deployment = number / (kind_count * namespace_count * replicas);
    return sprintf(
        out, "/registry/%s/production-team-%03ld/%s-%08lx-%06lx", kinds[number % kind_count],
        number / kind_count % namespace_count, applications[deployment % application_count],
        scatter(deployment + 1, 1L << 32), scatter(number, 1L << 24));
}

static int format_key(char *out, enum shape shape, long number) {
    return shape == SHORT ? format_short_key(out, number) : format_registry_key(out, number);
}

static long uniform_key(long count) { return lrand48() % count; }

// Draws from the continuous form of Zipf's distribution with exponent 1, which needs no table: the key of rank R has a
// probability proportional to log(1 + 1/R). Of a million keys, the most popular one is drawn 5 % of the time, and the
// top thousand half of the time. Popular keys are scattered over the folders.
static long skewed_key(long count) { return scatter((long)pow(count + 1, drand48()), count); }
