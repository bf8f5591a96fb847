#include "host/listener.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/util.h"

#define TCP_ESTABLISHED "01"
#define TCP_LISTEN      "0A"
#define ROWS_MAX        256

/* Of /proc/net/tcp or tcp6, see proc(5). Each end is "ADDRESS:PORT" in hexadecimal. */
struct row {
        char local[38], remote[38];
};

static bool has_descriptor(int64_t pid, const char *inode)
{
        char path[64], wanted[64], target[64];
        bool found = false;
        DIR *dir;
        int fd;

        (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/fd", pid);
        (void)snprintf(wanted, sizeof(wanted), "socket:[%s]", inode);
        dir = opendir(path);
        if (!dir)
                return false;
        fd = dirfd(dir);
        for (const struct dirent *e; fd >= 0 && !found && (e = readdir(dir));) {
                ssize_t len = readlinkat(fd, e->d_name, target, sizeof(target));

                found = len == (ssize_t)strlen(wanted) && memcmp(target, wanted, (size_t)len) == 0;
        }
        (void)closedir(dir);
        return found;
}

/* The address in @hex has one or four 32-bit words, each printed in the host's byte order. */
static struct listener_socket parse_socket(const char *hex)
{
        size_t len = strcspn(hex, ":"), n = MIN(len / 8, (size_t)4);
        struct listener_socket ret = {.port = hex[len] ? (uint16_t)strtoul(hex + len + 1, NULL, 16) : 0};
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

/* Adds the process's sockets in the state @wanted to the @n in @rows. Returns their new number. */
static size_t add_rows(int64_t pid, const char *table, const char *wanted, struct row rows[ROWS_MAX],
                       size_t n)
{
        char path[64], line[512], state[3], inode[21];
        FILE *f;

        (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/net/%s", pid, table);
        f = fopen(path, "re");
        if (!f)
                return n;
        while (n < ROWS_MAX && fgets(line, sizeof(line), f)) {
                int fields = sscanf(line, "%*s %37s %37s %2s %*s %*s %*s %*s %*s %20s", rows[n].local,
                                    rows[n].remote, state, inode);

                n += fields == 4 && strcmp(state, wanted) == 0 && has_descriptor(pid, inode);
        }
        (void)fclose(f);
        return n;
}

static size_t read_rows(int64_t pid, const char *state, struct row ret[ROWS_MAX])
{
        return pid > 0 ? add_rows(pid, "tcp6", state, ret, add_rows(pid, "tcp", state, ret, 0)) : 0;
}

size_t listener_sockets(int64_t pid, struct listener_socket ret[LISTENER_SOCKETS_MAX])
{
        struct row rows[ROWS_MAX];
        size_t n = read_rows(pid, TCP_LISTEN, rows);

        n = MIN(n, (size_t)LISTENER_SOCKETS_MAX);
        for (size_t i = 0; i < n; i++)
                ret[i] = parse_socket(rows[i].local);
        return n;
}

bool listener_is_open(int64_t pid)
{
        struct listener_socket sockets[LISTENER_SOCKETS_MAX];

        return listener_sockets(pid, sockets) > 0;
}

bool listener_only_accepts(int64_t pid)
{
        struct listener_socket sockets[LISTENER_SOCKETS_MAX];
        struct row rows[ROWS_MAX];
        size_t n_sockets = listener_sockets(pid, sockets), n = read_rows(pid, TCP_ESTABLISHED, rows);

        /* Its sockets are hidden, or some were not read. */
        if (n_sockets == 0 || n == ROWS_MAX)
                return false;
        for (size_t i = 0; i < n; i++) {
                uint16_t port = parse_socket(rows[i].local).port;
                bool is_accepted = false, leads_to_itself = false;

                for (size_t j = 0; j < n_sockets; j++)
                        is_accepted |= sockets[j].port == port;
                for (size_t j = 0; j < n; j++)
                        leads_to_itself |= strcmp(rows[j].local, rows[i].remote) == 0;
                if (!is_accepted && !leads_to_itself)
                        return false;
        }
        return true;
}
