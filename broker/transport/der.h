/* Reads the DER encoding of ASN.1, as far as key stores need it. Any thread. */
#pragma once

#include <gnutls/gnutls.h>
#include <string.h>

#include "base/util.h"

enum { DER_INTEGER = 0x02, DER_OCTETS = 0x04, DER_OID = 0x06, DER_SEQUENCE = 0x30, DER_SET = 0x31 };
enum { DER_IMPLICIT_0 = 0x80, DER_EXPLICIT_0 = 0xa0 };

/* Unread input. The functions below return false if it is too short or has another form. */
struct bytes {
        const uint8_t *data;
        size_t len;
};

#define BYTES_DATUM(b) (&(gnutls_datum_t){(uint8_t *)(b).data, (unsigned)(b).len})

static inline must_check bool bytes_take(struct bytes *in, size_t n, struct bytes *ret)
{
        struct bytes taken = {in->data, n};

        if (!in->data || in->len < n)
                return false;
        *in = (struct bytes){in->data + n, in->len - n};
        *ret = taken;
        return true;
}

/* A big-endian number of @width bytes, at most 4. */
static inline must_check bool bytes_take_number(struct bytes *in, size_t width, uint32_t *ret)
{
        struct bytes digits;

        if (width > sizeof(*ret) || !bytes_take(in, width, &digits))
                return false;
        *ret = 0;
        for (size_t i = 0; i < width; i++)
                *ret = *ret << 8 | digits.data[i];
        return true;
}

/* The content of the next element, if it has @tag. Otherwise nothing is consumed. @ret may be @in. */
static inline must_check bool der_take(struct bytes *in, uint8_t tag, struct bytes *ret)
{
        struct bytes rest = *in, content;
        uint32_t found, len;

        if (!bytes_take_number(&rest, 1, &found) || found != tag || !bytes_take_number(&rest, 1, &len))
                return false;
        if (len == 0x80 || (len > 0x80 && !bytes_take_number(&rest, len - 0x80, &len)))
                return false;
        if (!bytes_take(&rest, len, &content))
                return false;
        *in = rest;
        *ret = content;
        return true;
}

/* Compares the content of an object identifier with a string literal. */
#define DER_OID_IS(oid, literal)                                                                             \
        ((oid).len == sizeof(literal) - 1 && memcmp((oid).data, (literal), sizeof(literal) - 1) == 0)
