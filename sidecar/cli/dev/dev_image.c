#include "cli/dev/dev_image.h"

#include <errno.h>
#include <string.h>

#include "cli/dev/dev_settings.h"
#include "cli/roll/roll_command.h"

#define MARKER_FILE "/etc/stepdown/dev-image"
#define VARIABLE    "STEPDOWN_DEV_ADVERTISED"

bool dev_image_is_inside(void)
{
        return access(MARKER_FILE, F_OK) == 0;
}

/* @list has an address for each broker, or only the first of consecutive ports. */
static bool take_mapped(const char *list, int n_brokers, struct dev_image *image)
{
        char host[256];
        uint16_t port;
        int n = 0, r;

        while ((r = bootstrap_next(&list, host, &port)) > 0) {
                if (n == n_brokers || port == 0 || !command_host_is_sane(host))
                        return false;
                format_host_port(host, port, image->mapped[n++]);
        }
        if (r < 0 || n != 1)
                return r == 0 && n == n_brokers;
        for (; n < n_brokers && port < UINT16_MAX; n++)
                format_host_port(host, ++port, image->mapped[n]);
        return n == n_brokers;
}

int dev_image_read(const struct dev_cluster *c, struct dev_image *ret)
{
        cleanup_with(freep) char *managed = dev_settings_find_managed_variable();
        const char *mapped = getenv(VARIABLE);
        char unchanged[32];

        *ret = (struct dev_image){.is_inside = dev_image_is_inside()};
        if (!ret->is_inside)
                return 0;
        if (managed)
                return dev_fail(-EINVAL,
                                "remove %s: this image chooses the brokers' IDs, directories and addresses; "
                                "set " VARIABLE " if the host's ports have other numbers",
                                managed);
        if (abs(c->first_port - DEV_IMAGE_CONTAINER_PORT) < c->n_brokers)
                return dev_fail(-EINVAL,
                                "the ports from %d are those for other containers; choose another --port",
                                DEV_IMAGE_CONTAINER_PORT);
        if (gethostname(ret->name, sizeof(ret->name) - 1) < 0 || !command_host_is_sane(ret->name))
                return dev_fail(-EINVAL, "the container has no usable host name; set one with --hostname");
        (void)snprintf(unchanged, sizeof(unchanged), "localhost:%d", c->first_port);
        if (!take_mapped(mapped && mapped[0] ? mapped : unchanged, c->n_brokers, ret))
                return dev_fail(-EINVAL,
                                VARIABLE " must be the HOST:PORT to which port %d is mapped, or a list with "
                                         "one such address for each of the %d brokers",
                                c->first_port, c->n_brokers);
        return 0;
}
