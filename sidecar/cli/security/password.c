#include "cli/security/password.h"

#include <sys/random.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/text.h"
#include "security/users.h"

#define PASSWORD_MAX_BYTES 1000
#define SALT_BYTES         32

const char *password_read(const char *path, struct arena *arena, struct reason *why)
{
        cleanup_with(buf_donep) struct buf content = {0};
        const char *text = NULL;
        int r = 0;

        if (!path && isatty(STDIN_FILENO))
                text = getpass("Password: ");
        else
                r = fs_read_text(path ? path : "/dev/stdin", PASSWORD_MAX_BYTES, &content);
        if (r == 0 && content.len > 0)
                text = buf_cstr(&content);
        if (text)
                text = arena_strndup(arena, text, strcspn(text, "\r\n"));
        if (is_set(text) && text_is_utf8(text))
                return text;
        reason_format(why, "cannot read a password from %s: %s", path ? path : "standard input",
                      r < 0 ? fs_text_error(r) : "it must be a non-empty line of UTF-8");
        return NULL;
}

int password_upsertion(const char *user, enum sasl_mechanism m, struct password password, struct arena *arena,
                       struct alter_user_scram_credentials_request_upsertion *ret)
{
        uint8_t *salt = arena_alloc(arena, SALT_BYTES, 1),
                *salted = arena_alloc(arena, SCRAM_KEY_MAX_BYTES, 1);
        const struct alter_user_scram_credentials_request_upsertion u = {
                wire_str(user),
                (int8_t)m,
                password.iterations,
                {salt, SALT_BYTES},
                {salted, (int32_t)scram_key_bytes(m)}};

        if (!salt || !salted)
                return -ENOMEM;
        if (getrandom(salt, SALT_BYTES, 0) != SALT_BYTES ||
            scram_salt_password(m, password.text, u.salt, password.iterations, salted) < 0)
                return -EIO;
        *ret = u;
        return 0;
}
