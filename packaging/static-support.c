// Linked into the static binary only: it keeps the C library, OpenSSL and Swift's runtime from loading the machine's
// code. packaging/build-binary redirects each call of NAME to __wrap_NAME.
#include <nss.h>
#include <openssl/conf.h>
#include <stddef.h>

#if !__GLIBC_PREREQ(2, 34)
#error "a static binary needs glibc 2.34 or later to look up names"
#endif

// /etc/hosts and DNS are built in. For any other source in /etc/nsswitch.conf, such as myhostname or mdns4, the C
// library would load a shared library of the machine. That works only with the very version that was linked.
__attribute__((constructor)) static void use_built_in_sources(void) {
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
}

// A shared library would bring the machine's C library into the process, and two versions of it crash. OpenSSL loads
// the providers and engines that openssl.cnf names.
void *__wrap_dlopen(const char *path, int flags) {
    (void)path;
    (void)flags;
    return NULL;
}

// The C library's own dlopen, for name services, iconv's character sets and libidn2.
void *__wrap___libc_dlopen_mode(const char *path, int flags) { return __wrap_dlopen(path, flags); }

// Weak, because rast-simulate has no OpenSSL.
__attribute__((weak))
int __real_CONF_modules_load_file_ex(OSSL_LIB_CTX *library, const char *file, const char *name, unsigned long flags);

// OpenSSL would silently stop reading openssl.cnf at an engine that it cannot load, and miss `system_default`.
int __wrap_CONF_modules_load_file_ex(OSSL_LIB_CTX *library, const char *file, const char *name, unsigned long flags) {
    return __real_CONF_modules_load_file_ex(library, file, name, flags | CONF_MFLAGS_IGNORE_ERRORS);
}

// Before main, the runtime searches for the toolchain's swift-backtrace. Without /proc, as in a chroot, that crashes.
char *__wrap_swift_copyAuxiliaryExecutablePath(const char *name) {
    (void)name;
    return NULL;
}

void _swift_stdlib_overrideUnsafeArgvArgc(char **arguments, int count);

// The runtime would read the arguments from /proc too, and find none. glibc passes them to constructors.
__attribute__((constructor)) static void pass_arguments(int count, char **arguments) {
    _swift_stdlib_overrideUnsafeArgvArgc(arguments, count);
}
