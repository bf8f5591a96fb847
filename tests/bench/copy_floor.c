/* The least work that three replicas can do with TCP and the page cache: no protocol, no index and no lock.
 * Each replica is a process that receives a request, checksums its batches, appends them to their files and
 * starts the write-back. The leader also sends them to both followers, and awaits their acknowledgements.
 *
 *   copy_floor DIRECTORY BATCHES BATCH_BYTES REQUESTS
 *
 * Each batch of a request belongs to another partition. Prints the CPU seconds of the three replicas, and
 * leaves their files in DIRECTORY. */
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/wait.h>

#include "base/parse.h"
#include "base/util.h"
#include "wire/crc32c.h"

#define REPLICAS         3
#define BATCHES_MAX      64
#define BATCH_BYTES_MAX  (1 << 20)
#define WRITE_BACK_BYTES ((off_t)2 << 20)

static int32_t n_batches, batch_bytes, n_requests;
static uint8_t *request;
static int upstream[REPLICAS], downstream[REPLICAS]; /* the two ends of each replica's connection */

static void connect_replica(int replica)
{
        struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        socklen_t size = sizeof(address);
        cleanup_with(closep) int listener = socket(AF_INET, SOCK_STREAM, 0);
        int from = socket(AF_INET, SOCK_STREAM, 0), to;

        if (listener < 0 || from < 0 || bind(listener, (struct sockaddr *)&address, size) < 0 ||
            listen(listener, 1) < 0 || getsockname(listener, (struct sockaddr *)&address, &size) < 0 ||
            connect(from, (struct sockaddr *)&address, size) < 0)
                err(2, "cannot connect over loopback");
        to = accept(listener, NULL, NULL);
        if (to < 0 || setsockopt(from, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) < 0 ||
            setsockopt(to, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) < 0)
                err(2, "cannot accept a connection");
        upstream[replica] = from;
        downstream[replica] = to;
}

static void receive_all(int fd, size_t len)
{
        if (recv(fd, request, len, MSG_WAITALL) != (ssize_t)len)
                errx(2, "a connection has ended");
}

static void send_all(int fd, size_t len)
{
        if (send(fd, request, len, 0) != (ssize_t)len)
                errx(2, "a connection has ended");
}

static void append(int file, const uint8_t *batch, off_t end)
{
        off_t filled = (end + batch_bytes) / WRITE_BACK_BYTES * WRITE_BACK_BYTES;

        (void)crc32c(0, batch, (size_t)batch_bytes);
        if (pwrite(file, batch, (size_t)batch_bytes, end) != batch_bytes)
                err(2, "cannot append");
        if (filled > end &&
            sync_file_range(file, filled - WRITE_BACK_BYTES, WRITE_BACK_BYTES, SYNC_FILE_RANGE_WRITE) < 0)
                err(2, "cannot start the write-back");
}

static void replicate(const int *files, off_t from)
{
        for (int follower = 1; follower < REPLICAS; follower++)
                for (int32_t i = 0; i < n_batches; i++)
                        for (off_t at = from; at < from + batch_bytes;)
                                if (sendfile(upstream[follower], files[i], &at,
                                             (size_t)(from + batch_bytes - at)) <= 0)
                                        err(2, "cannot send to a follower");
        for (int follower = 1; follower < REPLICAS; follower++)
                receive_all(upstream[follower], 1);
}

static void serve(const char *directory, int replica)
{
        int files[BATCHES_MAX];

        for (int32_t i = 0; i < n_batches; i++) {
                char path[4096];

                (void)snprintf(path, sizeof(path), "%s/%d-%d", directory, replica, (int)i);
                files[i] = open(path, O_RDWR | O_CREAT | O_TRUNC, 0600);
                if (files[i] < 0)
                        err(2, "cannot create %s", path);
        }
        for (off_t end = 0; end < (off_t)n_requests * batch_bytes; end += batch_bytes) {
                receive_all(downstream[replica], (size_t)n_batches * (size_t)batch_bytes);
                for (int32_t i = 0; i < n_batches; i++)
                        append(files[i], request + (size_t)i * (size_t)batch_bytes, end);
                if (replica == 0)
                        replicate(files, end);
                send_all(downstream[replica], 1);
        }
}

static void start_replica(const char *directory, int replica)
{
        pid_t pid = fork();

        if (pid < 0)
                err(2, "cannot start a replica");
        if (pid == 0) {
                serve(directory, replica);
                _exit(0);
        }
        /* Its neighbours then notice if it fails. */
        (void)close(downstream[replica]);
        for (int follower = 1; replica == 0 && follower < REPLICAS; follower++)
                (void)close(upstream[follower]);
}

int main(int argc, char **argv)
{
        struct rusage usage;

        if (argc != 5 || parse_int32(argv[2], 1, BATCHES_MAX, &n_batches) < 0 ||
            parse_int32(argv[3], 1, BATCH_BYTES_MAX, &batch_bytes) < 0 ||
            parse_int32(argv[4], 1, INT32_MAX, &n_requests) < 0)
                errx(2, "usage: copy_floor DIRECTORY BATCHES BATCH_BYTES REQUESTS");
        request = calloc((size_t)n_batches, (size_t)batch_bytes);
        if (!request)
                errx(2, "out of memory");
        for (int replica = REPLICAS - 1; replica >= 0; replica--) {
                connect_replica(replica);
                start_replica(argv[1], replica);
        }
        for (int32_t i = 0; i < n_requests; i++) {
                send_all(upstream[0], (size_t)n_batches * (size_t)batch_bytes);
                receive_all(upstream[0], 1);
        }
        while (wait(NULL) > 0)
                continue;
        (void)getrusage(RUSAGE_CHILDREN, &usage); /* it fails only for bad arguments */
        printf("%f\n", (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                               (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6);
        return 0;
}
