/* A library for LD_PRELOAD that injects the faults which InjectedFaults.java puts into $FAULTS.
   A fault is a file with the line "MILLISECONDS FAILS TEXT". Deleting the file claims the fault. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Returns -1 unless the fault applies to the subject. Otherwise stalls, and returns FAILS. */
static int claim(const char *name, const char *subject) {
  char path[4096], text[64] = "";
  int millis, fails;
  snprintf(path, sizeof path, "%s/%s", getenv("FAULTS"), name);
  FILE *file = fopen(path, "re");
  if (!file) return -1;
  int count = fscanf(file, "%d %d %63s", &millis, &fails, text);
  fclose(file);
  if (count < 2 || !strstr(subject, text) || unlink(path)) return -1;
  usleep(millis * 1000);
  return fails;
}

/* Temporary files have random names, so the subject is the start of the content. */
static int sync_with(const char *function, int fd) {
  char path[64], subject[1024] = "";
  snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
  int copy = open(path, O_RDONLY | O_CLOEXEC);
  if (read(copy, subject, sizeof subject - 1) < 0 && errno == EISDIR) strcpy(subject, "DIRECTORY");
  close(copy);
  int fails = claim("sync0", subject);
  if (fails < 0) fails = claim("sync1", subject);
  if (fails > 0) {
    errno = EIO;
    return -1;
  }
  return ((int (*)(int)) dlsym(RTLD_NEXT, function))(fd);
}

int fsync(int fd) { return sync_with("fsync", fd); }

int fdatasync(int fd) { return sync_with("fdatasync", fd); }

int rename(const char *from, const char *to) {
  int result = ((int (*)(const char *, const char *)) dlsym(RTLD_NEXT, "rename"))(from, to);
  if (result == 0 && claim("kill", to) >= 0) kill(getpid(), SIGKILL);
  return result;
}
