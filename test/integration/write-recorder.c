// For LD_PRELOAD. After each change or sync of a file in $RECORDED_DIRECTORY, it copies that
// directory to $RECORDED_IMAGES/N, and appends "KIND PATH [NEW_PATH]" to $RECORDED_IMAGES/steps.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int steps = 0;

__attribute__((constructor)) static void spare_children(void) { unsetenv("LD_PRELOAD"); }

static const char *path_of(int fd, char *path) {
  char link[64];
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, PATH_MAX - 1);
  path[length < 0 ? 0 : length] = 0;
  return path;
}

// LevelDB's file LOG has only messages.
static int is_recorded(const char *path) {
  const char *directory = getenv("RECORDED_DIRECTORY");
  return strncmp(path, directory, strlen(directory)) == 0 && strstr(path, "/LOG") == NULL;
}

static void record(const char *kind, const char *path, const char *new_path) {
  char command[3 * PATH_MAX];
  snprintf(command, sizeof command,
           "cd \"$RECORDED_IMAGES\" && echo '%s %s %s' >> steps && "
           "cp -a --sparse=always \"$RECORDED_DIRECTORY\" %d",
           kind, path, new_path, ++steps);
  if (system(command) != 0) abort();
}

static const char *write_kind(int fd) { return fcntl(fd, F_GETFL) & O_DSYNC ? "write+sync" : "write"; }

#define WRAP(type, name, parameters, arguments, kind, path_expression, new_path) \
  type name parameters {                                                         \
    type(*real) parameters = dlsym(RTLD_NEXT, #name);                            \
    char buffer[PATH_MAX];                                                       \
    const char *changed = path_expression;                                       \
    if (!is_recorded(changed)) return real arguments;                            \
    pthread_mutex_lock(&lock);                                                   \
    type result = real arguments;                                                \
    int error = errno;                                                           \
    if (result >= 0) record(kind, changed, new_path);                            \
    pthread_mutex_unlock(&lock);                                                 \
    errno = error;                                                               \
    return result;                                                               \
  }
#define WRITE(name, parameters, arguments) \
  WRAP(ssize_t, name, parameters, arguments, write_kind(fd), path_of(fd, buffer), "")

WRITE(write, (int fd, const void *bytes, size_t count), (fd, bytes, count))
WRITE(pwrite64, (int fd, const void *bytes, size_t count, off64_t at), (fd, bytes, count, at))
WRITE(pwritev64, (int fd, const struct iovec *parts, int count, off64_t at), (fd, parts, count, at))
WRAP(int, fflush_unlocked, (FILE *file), (file), "write", path_of(file ? fileno(file) : -1, buffer), "")
WRAP(int, fsync, (int fd), (fd), "sync", path_of(fd, buffer), "")
WRAP(int, fdatasync, (int fd), (fd), "sync", path_of(fd, buffer), "")
WRAP(int, rename, (const char *path, const char *to), (path, to), "rename", path, to)
WRAP(int, unlink, (const char *path), (path), "remove", path, "")
WRAP(int, mkdir, (const char *path, mode_t mode), (path, mode), "create", path, "")
