// Preloaded into every process of a contender, to imitate a network and slower disks on one machine.
// It delays what is sent over connections between nodes, and makes each sync take a minimum time.
// slowdown.ts compiles it, and changes the settings while the processes run.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

// The file that all processes map. slowdown.ts has the same layout.
struct shared {
  _Atomic uint32_t one_way_us;
  _Atomic uint32_t sync_us;
  _Atomic uint32_t delayed_sends;
  _Atomic uint32_t slowed_syncs;
  // A connection is between nodes if one of its ends has one of these ports. The list ends with 0.
  uint32_t ports[60];
};

static struct shared unattached;
static struct shared *shared = &unattached;

__attribute__((constructor)) static void attach(void) {
  const char *path = getenv("BINRAFT_BENCH_SLOWDOWN");
  int fd = path == NULL ? -1 : open(path, O_RDWR | O_CLOEXEC);
  if (fd < 0) return;
  void *mapped = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (mapped != MAP_FAILED) shared = mapped;
  close(fd);
}

static struct timespec from_now(uint32_t us) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  uint64_t ns = time.tv_nsec + us * UINT64_C(1000);
  time.tv_sec += ns / 1000000000;
  time.tv_nsec = ns % 1000000000;
  return time;
}

// Disks. The real sync happens too, so a disk that is slower than the setting stays as it is.

struct padding {
  bool is_needed;
  struct timespec until;
};

static struct padding begin_sync(void) {
  uint32_t us = shared->sync_us;
  if (us == 0) return (struct padding){0};
  return (struct padding){true, from_now(us)};
}

// A write is a sync if its file was opened with O_DSYNC, which O_SYNC includes.
static struct padding begin_write(int fd) {
  int flags = shared->sync_us == 0 ? -1 : fcntl(fd, F_GETFL);
  return flags >= 0 && (flags & O_DSYNC) ? begin_sync() : (struct padding){0};
}

static long finish(struct padding padding, long result) {
  if (!padding.is_needed || result < 0) return result;
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &padding.until, NULL) == EINTR) continue;
  shared->slowed_syncs++;
  return result;
}

// The network. The sender goes on at once, and a thread sends its bytes when they are due.

struct packet {
  struct packet *next;
  struct timespec due;
  // A duplicate of the socket, which keeps the connection open if the sender closes it meanwhile.
  int fd;
  size_t length;
  char bytes[];
};

static pthread_mutex_t queue_lock = PTHREAD_MUTEX_INITIALIZER;
// A packet stays in the queue until it has been sent.
static struct packet *_Atomic oldest;
static struct packet *newest;
static pthread_once_t courier_started = PTHREAD_ONCE_INIT;
static int timer;

static bool has_listed_port(int fd, int (*read_address)(int, __SOCKADDR_ARG, socklen_t *)) {
  // The port is at the same offset in both families.
  struct sockaddr_in6 address;
  socklen_t length = sizeof address;
  if (read_address(fd, &address, &length) != 0) return false;
  if (address.sin6_family != AF_INET && address.sin6_family != AF_INET6) return false;
  for (const uint32_t *port = shared->ports; *port != 0; port++)
    if (*port == ntohs(address.sin6_port)) return true;
  return false;
}

static bool must_wait(int fd) {
  // When the delay ends, new bytes must not overtake those in the queue.
  if (shared->one_way_us == 0 && oldest == NULL) return false;
  return has_listed_port(fd, getsockname) || has_listed_port(fd, getpeername);
}

// A broken connection loses the bytes. Its owner notices at the next read.
static void deliver(const struct packet *packet) {
  struct pollfd writable = {packet->fd, POLLOUT, 0};
  for (size_t done = 0; done < packet->length;) {
    long sent = syscall(SYS_sendto, packet->fd, packet->bytes + done, packet->length - done,
                        MSG_NOSIGNAL, NULL, 0);
    if (sent >= 0) done += sent;
    else if (errno == EAGAIN) poll(&writable, 1, -1);
    else if (errno != EINTR) return;
  }
}

static void wake_courier_for(const struct packet *packet) {
  struct itimerspec once = {.it_value = packet->due};
  timerfd_settime(timer, TFD_TIMER_ABSTIME, &once, NULL);
}

static void *run_courier(void *unused) {
  uint64_t expirations;
  for (;;) {
    if (read(timer, &expirations, sizeof expirations) < 0) continue;
    struct packet *packet = oldest;
    deliver(packet);
    pthread_mutex_lock(&queue_lock);
    oldest = packet->next;
    if (packet->next != NULL) wake_courier_for(packet->next);
    pthread_mutex_unlock(&queue_lock);
    close(packet->fd);
    free(packet);
  }
  return unused;
}

static void start_courier(void) {
  // The thread inherits this mask, so that it takes no signal that the program waits for.
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  pthread_t thread;
  timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
  if (timer < 0 || pthread_create(&thread, NULL, run_courier, NULL) != 0) abort();
  pthread_sigmask(SIG_SETMASK, &before, NULL);
}

static ssize_t send_later(int fd, const struct iovec *parts, size_t count) {
  pthread_once(&courier_started, start_courier);
  size_t length = 0;
  for (size_t at = 0; at < count; at++) length += parts[at].iov_len;
  struct packet *packet = malloc(sizeof *packet + length);
  int duplicate = fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (packet == NULL || duplicate < 0) abort();
  *packet = (struct packet){NULL, from_now(shared->one_way_us), duplicate, length};
  char *end = packet->bytes;
  for (size_t at = 0; at < count; at++) end = mempcpy(end, parts[at].iov_base, parts[at].iov_len);

  pthread_mutex_lock(&queue_lock);
  if (oldest == NULL) {
    oldest = packet;
    wake_courier_for(packet);
  } else {
    newest->next = packet;
  }
  newest = packet;
  pthread_mutex_unlock(&queue_lock);
  shared->delayed_sends++;
  return length;
}

// The functions of the C library that MySQL, Node.js and LevelDB sync and send with.

int fsync(int fd) {
  struct padding padding = begin_sync();
  return finish(padding, syscall(SYS_fsync, fd));
}

int fdatasync(int fd) {
  struct padding padding = begin_sync();
  return finish(padding, syscall(SYS_fdatasync, fd));
}

ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t offset) {
  struct padding padding = begin_write(fd);
  return finish(padding, syscall(SYS_pwrite64, fd, bytes, length, offset));
}

ssize_t pwrite(int fd, const void *bytes, size_t length, off_t offset) {
  return pwrite64(fd, bytes, length, offset);
}

ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t offset) {
  struct padding padding = begin_write(fd);
  return finish(padding, syscall(SYS_pwritev, fd, parts, count, offset, 0L));
}

ssize_t pwritev(int fd, const struct iovec *parts, int count, off_t offset) {
  return pwritev64(fd, parts, count, offset);
}

ssize_t write(int fd, const void *bytes, size_t length) {
  if (must_wait(fd)) return send_later(fd, &(struct iovec){(void *)bytes, length}, 1);
  struct padding padding = begin_write(fd);
  return finish(padding, syscall(SYS_write, fd, bytes, length));
}

ssize_t writev(int fd, const struct iovec *parts, int count) {
  if (must_wait(fd)) return send_later(fd, parts, count);
  struct padding padding = begin_write(fd);
  return finish(padding, syscall(SYS_writev, fd, parts, count));
}

ssize_t send(int fd, const void *bytes, size_t length, int flags) {
  if (must_wait(fd)) return send_later(fd, &(struct iovec){(void *)bytes, length}, 1);
  return syscall(SYS_sendto, fd, bytes, length, flags, NULL, 0);
}
