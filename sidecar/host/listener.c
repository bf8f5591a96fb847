#include "host/listener.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/util.h"

#define TCP_LISTEN "0A"

static bool has_descriptor(int64_t pid, const char *inode)
{
        char path[64], wanted[64], target[64];
        bool found = false;
        DIR *dir;

        (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/fd", pid);
        (void)snprintf(wanted, sizeof(wanted), "socket:[%s]", inode);
        dir = opendir(path);
        if (!dir)
                return false;
        for (const struct dirent *e; !found && (e = readdir(dir));) {
                ssize_t len = readlinkat(dirfd(dir), e->d_name, target, sizeof(target));

                found = len == (ssize_t)strlen(wanted) && memcmp(target, wanted, (size_t)len) == 0;
        }
        (void)closedir(dir);
        return found;
}

/* @hex: one or four 32-bit words of an address, each printed in the host's byte order. */
static struct listener_socket parse_socket(const char *hex, const char *port)
{
        struct listener_socket ret = {.port = (uint16_t)strtoul(port, NULL, 16)};
        size_t n = MIN(strlen(hex) / 8, (size_t)4);
        uint32_t words[4] = {0}, any = 0;

        for (size_t i = 0; i < n; i++) {
                char word[9] = "";

                memcpy(word, hex + 8 * i, 8);
                words[i] = (uint32_t)strtoul(word, NULL, 16);
                any |= words[i];
        }
        if (any == 0)
                (void)snprintf(ret.host, sizeof(ret.host), "127.0.0.1");
        else
                (void)inet_ntop(n == 1 ? AF_INET : AF_INET6, words, ret.host, sizeof(ret.host));
        return ret;
}

/* @table: a file in the format of /proc/net/tcp, see proc(5). Returns the new number of sockets. */
static size_t add_sockets(int64_t pid, const char *table, struct listener_socket *sockets, size_t n)
{
        char path[64], line[512], hex[33], port[5], state[3], inode[21];
        FILE *f;

        (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/net/%s", pid, table);
        f = fopen(path, "re");
        if (!f)
                return n;
        while (n < LISTENER_SOCKETS_MAX && fgets(line, sizeof(line), f)) {
                int fields = sscanf(line, "%*s %32[^:]:%4s %*s %2s %*s %*s %*s %*s %*s %20s", hex, port,
                                    state, inode);

                if (fields == 4 && strcmp(state, TCP_LISTEN) == 0 && has_descriptor(pid, inode))
                        sockets[n++] = parse_socket(hex, port);
        }
        (void)fclose(f);
        return n;
}

size_t listener_sockets(int64_t pid, struct listener_socket ret[LISTENER_SOCKETS_MAX])
{
        return pid > 0 ? add_sockets(pid, "tcp6", ret, add_sockets(pid, "tcp", ret, 0)) : 0;
}

bool listener_is_open(int64_t pid)
{
        struct listener_socket sockets[LISTENER_SOCKETS_MAX];

        return listener_sockets(pid, sockets) > 0;
}
