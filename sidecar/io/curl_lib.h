/* libcurl, loaded when the first HTTP client is made.
 *
 * It brings some thirty libraries along, and with them ten milliseconds and more before main(). `stepdown
 * drain --status`, which asks the sidecar over its socket, needs none of them. Main thread. */
#pragma once

#define CURL_DISABLE_TYPECHECK /* its macros call by name */
#include <curl/curl.h>

#define CURL_FUNCTIONS(X)                                                                                    \
        X(curl_global_init)                                                                                  \
        X(curl_easy_init)                                                                                    \
        X(curl_easy_cleanup)                                                                                 \
        X(curl_easy_setopt)                                                                                  \
        X(curl_easy_getinfo)                                                                                 \
        X(curl_multi_init)                                                                                   \
        X(curl_multi_cleanup)                                                                                \
        X(curl_multi_setopt)                                                                                 \
        X(curl_multi_add_handle)                                                                             \
        X(curl_multi_remove_handle)                                                                          \
        X(curl_multi_assign)                                                                                 \
        X(curl_multi_info_read)                                                                              \
        X(curl_multi_socket_action)                                                                          \
        X(curl_slist_append)                                                                                 \
        X(curl_slist_free_all)

#define CURL_MEMBER(name) __typeof__(name) *name;
struct curl_lib {
        CURL_FUNCTIONS(CURL_MEMBER)
};

/* 0, or -ELIBACC and a line in the log: it is not installed, or is of another kind. */
int curl_lib_load(const struct curl_lib **ret);
