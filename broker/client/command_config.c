#include "client/command_config.h"

#include "base/fs.h"
#include "base/properties.h"
#include "client/login.h"

#define FILE_MAX_BYTES ((size_t)1024 * 1024)

int command_config_load(const char *path, struct reason *why)
{
        static struct buf content; /* the settings point into it */
        struct security_settings s = {.tls.endpoint_identification = (char *)"https"};
        char *text, *key, *value;
        bool any = false;
        int r;

        path = path ? path : getenv("STEPDOWN_COMMAND_CONFIG");
        if (!is_set(path))
                return 0;
        buf_done(&content);
        r = fs_read_file(path, FILE_MAX_BYTES, &content);
        text = (char *)buf_cstr(&content);
        if (r < 0 || !text)
                return reason_set(why, "cannot read %s: %s", path, strerror(r < 0 ? -r : ENOMEM));
        if (strlen(text) != content.len)
                return reason_set(why, "%s is not a text file; save it as UTF-8", path);
        while ((r = properties_next(&text, &key, &value)) > 0) {
                char **member = security_setting(&s, key, true);

                any |= member != NULL;
                if (member)
                        *member = value;
        }
        if (r < 0)
                return reason_set(why, "%s has a malformed \\u escape; write a backslash as \\\\", path);
        if (any && !is_set(s.protocol))
                return reason_set(
                        why,
                        "%s has TLS or SASL settings but no security.protocol; add one, such as SASL_SSL",
                        path);
        return login_configure(&s, why);
}
