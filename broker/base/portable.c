#include "base/portable.h"

#include <link.h>
#include <stdio.h>
#include <string.h>

#include "base/util.h"

const char *portable_ca_file(void)
{
        static const char *const files[] = {
                "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu */
                "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* RHEL, Amazon Linux */
                "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        };

        if (!STEPDOWN_PORTABLE)
                return NULL;
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if (access(files[i], F_OK) == 0)
                        return files[i];
        return files[0];
}

static int on_library(struct dl_phdr_info *library, size_t size, void *userdata)
{
        const char *path = library->dlpi_name, *name = strstr(path, "/libsasl2.so");
        char **directory = userdata;

        (void)size;
        if (name && asprintf(directory, "%.*s/sasl2", (int)(name - path), path) < 0)
                *directory = NULL;
        return name != NULL;
}

char *portable_sasl_directory(void)
{
        char *directory = NULL;

        if (STEPDOWN_PORTABLE)
                (void)dl_iterate_phdr(on_library, &directory);
        return directory;
}
