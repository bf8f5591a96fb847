/* A store's password as JKS and the older PKCS#12 ciphers hash it. Any thread. */
#pragma once

#include "base/buf.h"

/* Appends @password in UTF-16BE, without a terminator. A byte that is not part of a UTF-8 character is read
 * as ISO 8859-1, the encoding of Java's properties files. -ENOMEM. */
int java_password_encode(const char *password, struct buf *out) must_check;
