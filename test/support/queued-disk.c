// Serves a disk image as a FUSE file whose reads and writes wait in one queue, as on a cloud volume.
//
//   queued-disk IMAGE DEVICE LIMIT
//
// DEVICE is an existing file, on which the image is mounted. LIMIT is a file with the operations
// per second as a word of 32 bits. It may change at any time, and 0 means no limit. The program
// returns when DEVICE is ready, and a child serves it until it is unmounted.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { transfer_bytes_max = 1 << 20, page_bytes = 4096 };
static const double bytes_per_second = 125e6;
// A sleep ends late on a busy machine. The disk may make up for this much, so that its rate holds.
static const double credit_seconds = 0.02;
static const double sleep_seconds_min = 0.002;

static int image, channel;
static const volatile uint32_t *operations_per_second;

static void require(int holds, const char *what) {
  if (holds) return;
  perror(what);
  exit(1);
}

static double now_seconds(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

// A transfer that continues the one before costs only its bytes, because a volume merges them.
static void await_turn(uint64_t offset, uint32_t bytes) {
  static double free_at;
  static uint64_t next_offset;
  const int continues = offset == next_offset;
  const uint32_t limit = *operations_per_second;
  next_offset = offset + bytes;
  if (limit == 0) return;
  double cost = bytes / bytes_per_second;
  if (!continues && cost < 1.0 / limit) cost = 1.0 / limit;
  const double now = now_seconds();
  if (free_at < now - credit_seconds) free_at = now - credit_seconds;
  free_at += cost;
  if (free_at > now + sleep_seconds_min) usleep((free_at - now) * 1e6);
}

// A negative `length` is an error number.
static void answer(const struct fuse_in_header *request, void *body, ssize_t length) {
  const size_t bytes = length < 0 ? 0 : length;
  struct fuse_out_header header = {
      .len = sizeof header + bytes, .error = length < 0 ? length : 0, .unique = request->unique};
  const struct iovec parts[] = {{&header, sizeof header}, {body, bytes}};
  // The kernel no longer knows a request that was interrupted.
  require(writev(channel, parts, 2) >= 0 || errno == ENOENT, "answer");
}

static void serve(const struct fuse_in_header *request) {
  static char data[transfer_bytes_max];
  switch (request->opcode) {
    case FUSE_INIT: {
      struct fuse_init_out out = {.major = FUSE_KERNEL_VERSION,
                                  .minor = FUSE_KERNEL_MINOR_VERSION,
                                  .flags = FUSE_BIG_WRITES | FUSE_MAX_PAGES,
                                  .max_write = transfer_bytes_max,
                                  .max_pages = transfer_bytes_max / page_bytes};
      return answer(request, &out, sizeof out);
    }
    case FUSE_GETATTR: {
      const off_t size = lseek(image, 0, SEEK_END);
      struct fuse_attr_out out = {
          .attr_valid = INT32_MAX,
          .attr = {.ino = FUSE_ROOT_ID, .size = size, .mode = S_IFREG | 0600, .nlink = 1}};
      return answer(request, &out, sizeof out);
    }
    case FUSE_OPEN: {
      // The page cache would otherwise answer reads without the queue.
      struct fuse_open_out out = {.open_flags = FOPEN_DIRECT_IO};
      return answer(request, &out, sizeof out);
    }
    case FUSE_READ: {
      const struct fuse_read_in *in = (const void *)(request + 1);
      await_turn(in->offset, in->size);
      const ssize_t bytes = pread(image, data, in->size, in->offset);
      return answer(request, data, bytes < 0 ? -errno : bytes);
    }
    case FUSE_WRITE: {
      const struct fuse_write_in *in = (const void *)(request + 1);
      await_turn(in->offset, in->size);
      const ssize_t bytes = pwrite(image, in + 1, in->size, in->offset);
      struct fuse_write_out out = {.size = bytes};
      return answer(request, &out, bytes < 0 ? -errno : (ssize_t)sizeof out);
    }
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT:
      return;
    default:
      // The kernel then takes a sync for done, as on a volume without a write cache.
      return answer(request, NULL, -ENOSYS);
  }
}

int main(int count, char **arguments) {
  if (count != 4) return fputs("usage: queued-disk IMAGE DEVICE LIMIT\n", stderr), 2;
  require((image = open(arguments[1], O_RDWR)) >= 0, arguments[1]);
  require((channel = open("/dev/fuse", O_RDWR)) >= 0, "/dev/fuse");
  operations_per_second =
      mmap(NULL, sizeof(uint32_t), PROT_READ, MAP_SHARED, open(arguments[3], O_RDONLY), 0);
  require(operations_per_second != MAP_FAILED, arguments[3]);
  char options[80];
  snprintf(options, sizeof options, "fd=%d,rootmode=%o,user_id=0,group_id=0", channel, S_IFREG);
  require(mount("queued-disk", arguments[2], "fuse", 0, options) == 0, arguments[2]);
  require(daemon(0, 0) == 0, "daemon");

  static _Alignas(uint64_t) char request[transfer_bytes_max + page_bytes];
  for (;;) {
    if (read(channel, request, sizeof request) >= 0) serve((const void *)request);
    else if (errno != EINTR && errno != ENOENT) return errno != ENODEV;
  }
}
