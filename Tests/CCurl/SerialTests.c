// Makes plain `swift test` run one test at a time, because tests with processes have deadlines and count elections.
#include <stdlib.h>

// The scripts build for release, and decide themselves which tests run at once.
#ifdef DEBUG
__attribute__((constructor)) static void run_tests_serially(void) {
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "1", 0);
}
#endif
