/* Passwords for SCRAM users. Main thread. */
#pragma once

#include "auth/security_settings.h"
#include "base/arena.h"
#include "base/reason.h"
#include "wire/alter_user_scram_credentials.h"

#define PASSWORD_ITERATIONS 8192

struct password {
        const char *text;
        int32_t iterations;
};

/* The first line of @path, or for NULL of the terminal or standard input. It lives in @arena. NULL and @why.
 */
const char *password_read(const char *path, struct arena *arena, struct reason *why);
/* Salts @password. *@ret borrows @user, and the rest lives in @arena. -ENOMEM, -EIO. */
int password_upsertion(const char *user, enum sasl_mechanism m, struct password password, struct arena *arena,
                       struct alter_user_scram_credentials_request_upsertion *ret) must_check;
