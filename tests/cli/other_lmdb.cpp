// Preloaded into a program, this makes its LMDB report the version 1.0.1.
#include <lmdb.h>

char* mdb_version(int* major, int* minor, int* patch) {
  static char text[] = "LMDB 1.0.1";
  if (major != nullptr) *major = 1;
  if (minor != nullptr) *minor = 0;
  if (patch != nullptr) *patch = 1;
  return text;
}
