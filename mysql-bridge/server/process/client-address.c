/*
 * Lets an unmodified mysqld see the real address of a client of the proxy. The node preloads this
 * library only if mysql.clientAddresses is set.
 *
 * mysqld calls getpeername once for each connection, in that connection's thread, before it reads
 * anything. The proxy connects from one reserved loopback address, and first sends an announcement
 * with the client's address. See address-announcement.ts, which writes it.
 */
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ANNOUNCER 0x7ffffffd /* 127.255.255.253 */
#define KEY_BYTES 32
/* A silent connection holds its thread for half of MySQL's default connect_timeout. */
#define WAIT_MS 5000

struct announcement {
  char key[KEY_BYTES];
  unsigned char port[2];
  /* An IPv4 address is mapped into IPv6. mysqld shows and matches it as IPv4. */
  unsigned char address[16];
};

static int is_announcer(const struct sockaddr *peer) {
  return peer->sa_family == AF_INET &&
         ntohl(((const struct sockaddr_in *)peer)->sin_addr.s_addr) == ANNOUNCER;
}

/* The proxy sends the announcement in one write, so a part of one is never waited for. */
static int receive(int fd, struct announcement *into) {
  struct pollfd readable = {.fd = fd, .events = POLLIN};
  return poll(&readable, 1, WAIT_MS) == 1 &&
         recv(fd, into, sizeof *into, MSG_DONTWAIT) == sizeof *into;
}

/* Takes the same time for every wrong key. */
static int has_key(const struct announcement *announced) {
  const char *key = getenv("BINRAFT_ADDRESS_KEY");
  if (key == NULL || strlen(key) != KEY_BYTES) return 0;
  volatile char difference = 0;
  for (int at = 0; at < KEY_BYTES; at++) difference |= key[at] ^ announced->key[at];
  return difference == 0;
}

int getpeername(int fd, struct sockaddr *peer, socklen_t *length) {
  struct sockaddr_in6 client = {.sin6_family = AF_INET6};
  int has_room = length != NULL && *length >= sizeof client;
  int result = syscall(SYS_getpeername, fd, peer, length);
  if (result != 0 || !has_room || !is_announcer(peer)) return result;

  struct announcement announced;
  if (!receive(fd, &announced) || !has_key(&announced)) {
    errno = ENOTCONN;
    return -1;
  }
  memcpy(&client.sin6_port, announced.port, sizeof announced.port);
  memcpy(&client.sin6_addr, announced.address, sizeof announced.address);
  memcpy(peer, &client, sizeof client);
  *length = sizeof client;
  return 0;
}
