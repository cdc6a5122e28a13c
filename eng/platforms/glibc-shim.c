// The symbols that Debian's libstdc++, libgcc and OpenSSL import from glibc, and that musl lacks. Only for tests.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <link.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

// Imported, but never called by .NET.
void getcontext(void) { abort(); }
void makecontext(void) { abort(); }
void setcontext(void) { abort(); }
void __syslog_chk(void) { abort(); }
void __fprintf_chk(void) { abort(); }
void __vfprintf_chk(void) { abort(); }

// Zero means that the process has threads, and that the CPU has no optional features.
char __libc_single_threaded;
char __cpu_model[16];
void __cpu_indicator_init(void) {}

// The functions of _FORTIFY_SOURCE, without their checks.
long __fdelt_chk(long descriptor) { return descriptor / 64; }
void *__memcpy_chk(void *target, void *source, size_t length) { return memcpy(target, source, length); }
void *__memset_chk(void *target, int value, size_t length) { return memset(target, value, length); }
char *__strcat_chk(char *target, char *source) { return strcat(target, source); }

int __sprintf_chk(char *target, int flag, size_t size, char *format, ...) {
  va_list values;
  va_start(values, format);
  int length = vsnprintf(target, size, format, values);
  va_end(values);
  return length;
}

size_t __strftime_l(char *target, size_t size, const char *format, const struct tm *time, locale_t locale) {
  return strftime_l(target, size, format, time, locale);
}

unsigned arc4random(void) {
  unsigned value;
  getentropy(&value, sizeof value);
  return value;
}

// The destructors of a thread's C++ thread_local objects, newest first.
struct destructor {
  void (*run)(void *);
  void *object;
  struct destructor *next;
};

static pthread_key_t destructors;

static void run_destructors(void *list) {
  for (struct destructor *each = list; each; each = each->next) {
    each->run(each->object);
  }
}

__attribute__((constructor)) static void initialize(void) { pthread_key_create(&destructors, run_destructors); }

int __cxa_thread_atexit_impl(void (*run)(void *), void *object) {
  struct destructor *added = malloc(sizeof *added);
  *added = (struct destructor){run, object, pthread_getspecific(destructors)};
  return pthread_setspecific(destructors, added);
}

// C++ exceptions use _dl_find_object to find the unwind table for an address.
struct search {
  ElfW(Addr) address;
  void *table;
};

static int contains_address(struct dl_phdr_info *library, size_t size, void *data) {
  struct search *search = data;
  int found = 0;
  search->table = NULL;
  for (int i = 0; i < library->dlpi_phnum; i++) {
    const ElfW(Phdr) *segment = &library->dlpi_phdr[i];
    ElfW(Addr) start = library->dlpi_addr + segment->p_vaddr;
    found |= segment->p_type == PT_LOAD && search->address - start < segment->p_memsz;
    if (segment->p_type == PT_GNU_EH_FRAME) {
      search->table = (void *)start;
    }
  }
  return found;
}

int _dl_find_object(void *address, struct dl_find_object *result) {
  struct search search = {(ElfW(Addr))address, NULL};
  int found = dl_iterate_phdr(contains_address, &search);
  result->dlfo_eh_frame = search.table;
  return found ? 0 : -1;
}
