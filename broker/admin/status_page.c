/* The status page: the files of status/, and the browsers that may read this broker's API from another's
 * page. */
#include "admin/http.h"

#include <stdio.h>
#include <string.h>

#include "controller/controller.h"

/* Written by status/embed.py. */
extern const unsigned char status_index_html[], status_status_css[], status_status_js[];

static void reply_file(struct http_request *r, const char *content_type, const unsigned char *text)
{
        cleanup_with(buf_donep) struct buf body = {0};

        if (buf_append_str(&body, (const char *)text) < 0)
                http_reply_json(r, MHD_HTTP_OK, NULL);
        else
                http_reply_text(r, MHD_HTTP_OK, content_type, &body);
}

void admin_get_page(struct http_request *r)
{
        const struct admin *a = admin_of(r);
        struct controller_location where;

        if (http_query(r, "at") && controller_locate(a->env.controller, &where) >= 0 &&
            where.id != a->env.broker_id)
                admin_reply_to_controller(r);
        else
                reply_file(r, "text/html; charset=utf-8", status_index_html);
}

void admin_get_style(struct http_request *r)
{
        reply_file(r, "text/css; charset=utf-8", status_status_css);
}

void admin_get_script(struct http_request *r)
{
        reply_file(r, "text/javascript; charset=utf-8", status_status_js);
}

/* Any other web site could read the cluster's state through an operator's browser. */
bool admin_allows_origin(void *admin, const char *origin)
{
        const struct admin *a = admin;
        const char *authority = strstr(origin, "://");
        char host[256];
        bool bracketed;

        if (!authority || !a->env.is_broker_host)
                return false;
        authority += 3;
        bracketed = authority[0] == '[';
        authority += bracketed;
        (void)snprintf(host, sizeof(host), "%.*s", (int)strcspn(authority, bracketed ? "]" : ":"), authority);
        return a->env.is_broker_host(host, a->env.userdata);
}
