#include <nghttp2/nghttp2.h>

// libnghttp2 has this function from 1.67 on. The library at run time may be newer than its header.
extern void nghttp2_option_set_glitch_rate_limit(nghttp2_option *option, uint64_t burst, uint64_t rate)
    __attribute__((weak));

/// Lifts the limit of "glitches", such as frames on a stream that was reset, where the library has one.
static inline void rast_nghttp2_allow_glitches(nghttp2_option *option) {
    if (nghttp2_option_set_glitch_rate_limit) nghttp2_option_set_glitch_rate_limit(option, 1ULL << 62, 1 << 30);
}

extern void __asan_init(void) __attribute__((weak));

/// Whether the process runs with AddressSanitizer.
static inline int rast_has_address_sanitizer(void) { return __asan_init != 0; }
