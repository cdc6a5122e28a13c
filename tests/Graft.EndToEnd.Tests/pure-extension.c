/* A SQLite extension with one pure function. With -DCRASH, it crashes while it is loaded. */
#include <sqlite3ext.h>
SQLITE_EXTENSION_INIT1

static void digit_sum(sqlite3_context *context, int count, sqlite3_value **values) {
  int sum = 0;
  for (sqlite3_int64 rest = sqlite3_value_int64(values[0]); rest != 0; rest /= 10) {
    sum += rest % 10;
  }
  sqlite3_result_int(context, sum);
}

int sqlite3_extension_init(sqlite3 *db, char **error, const sqlite3_api_routines *api) {
  SQLITE_EXTENSION_INIT2(api);
#ifdef CRASH
  *(volatile int *)0 = 0;
#endif
  int flags = SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS;
  return sqlite3_create_function(db, "digit_sum", 1, flags, 0, digit_sum, 0, 0);
}
