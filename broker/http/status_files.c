#include "http/status_files.h"

/* Debian 12's ccache misses changes of embedded files, unless the source mentions __TIME__. */
static const unsigned char page[] = {
#embed "status/index.html"
};
static const unsigned char style[] = {
#embed "status/status.css"
};
static const unsigned char script[] = {
#embed "status/status.js"
};

static void reply_file(struct http_request *r, const char *content_type, const void *text, size_t len)
{
        cleanup_with(buf_donep) struct buf body = {0};

        if (buf_append(&body, text, len) < 0)
                http_reply_json(r, MHD_HTTP_OK, NULL);
        else
                http_reply_text(r, MHD_HTTP_OK, content_type, &body);
}

void http_reply_status_page(struct http_request *r)
{
        reply_file(r, "text/html; charset=utf-8", page, sizeof(page));
}

void http_reply_status_style(struct http_request *r)
{
        reply_file(r, "text/css; charset=utf-8", style, sizeof(style));
}

void http_reply_status_script(struct http_request *r)
{
        reply_file(r, "text/javascript; charset=utf-8", script, sizeof(script));
}
