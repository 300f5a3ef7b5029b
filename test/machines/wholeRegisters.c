// Preloaded into User Mode Linux on processors with AMX, where its first process would die at once.
// The host sets the vector registers of a process only from a block of their whole size, and AMX makes that block larger than
// the guest's kernel knows. No guest uses AMX, so zeros stand for the rest.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/types.h>
#include <sys/uio.h>

static long (*realPtrace)(enum __ptrace_request, ...);
// Not on the stack, which is small in a kernel. A guest has one processor, so one block is enough.
static char block[65536];
static struct iovec whole;

__attribute__((constructor)) static void findPtrace(void) {
  realPtrace = dlsym(RTLD_NEXT, "ptrace");
}

long ptrace(enum __ptrace_request request, ...) {
  va_list arguments;
  va_start(arguments, request);
  pid_t pid = va_arg(arguments, pid_t);
  void *kind = va_arg(arguments, void *);
  struct iovec *given = va_arg(arguments, void *);
  va_end(arguments);
  if (request != PTRACE_SETREGSET || kind != (void *)NT_X86_XSTATE) return realPtrace(request, pid, kind, given);

  if (whole.iov_len == 0) {
    // The host shortens the length to the size that it wants.
    struct iovec asked = {block, sizeof block};
    if (realPtrace(PTRACE_GETREGSET, pid, kind, &asked) < 0) return -1;
    memset(block, 0, sizeof block);
    whole = asked;
  }
  if (given->iov_len >= whole.iov_len) return realPtrace(request, pid, kind, given);
  memcpy(block, given->iov_base, given->iov_len);
  return realPtrace(request, pid, kind, &whole);
}
