// Linked into the static binary only: it keeps the C library and Swift's runtime from looking for files of their own.
#include <nss.h>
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
