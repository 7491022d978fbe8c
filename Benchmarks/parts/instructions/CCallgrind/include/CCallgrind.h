// Controls callgrind: starts and stops counting, and writes the results.
#ifndef CCALLGRIND_H
#define CCALLGRIND_H

/// Whether the program runs under valgrind, and was built with its headers.
int callgrind_is_counting(void);
/// Starts or stops counting instructions and allocations.
void callgrind_toggle(void);
/// Writes the counts since the last call, with this name.
void callgrind_write(const char *name);

#endif
