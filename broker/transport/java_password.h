/* A store's password as JKS and the older PKCS#12 ciphers hash it. Any thread. */
#pragma once

#include "base/buf.h"

/* Appends the UTF-8 @password in UTF-16BE, without a terminator. -ENOMEM. */
int java_password_encode(const char *password, struct buf *out) must_check;
