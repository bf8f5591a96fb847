#include "io/token_file.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"

#define TOKEN_BYTES 4000

int token_file_read(const char *path, char **ret)
{
        cleanup_with(buf_donep) struct buf b = {0};
        int r = fs_read_text(path, TOKEN_BYTES, &b);
        const char *text = buf_cstr(&b);
        size_t len;

        if (r < 0)
                return r == -EILSEQ ? -EINVAL : r;
        len = strcspn(text, "\r\n");
        /* The token becomes part of a header line: nothing in it may end that line. */
        if (len == 0 || strspn(text + len, "\r\n") != b.len - len)
                return -EINVAL;
        *ret = strndup(text, len);
        return *ret ? 0 : -ENOMEM;
}

char *token_free(char *token)
{
        if (token)
                explicit_bzero(token, strlen(token));
        free(token);
        return NULL;
}
