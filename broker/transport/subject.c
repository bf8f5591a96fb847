#include "transport/subject.h"

#include <errno.h>
#include <gnutls/x509.h>
#include <unistr.h>

#include "transport/der.h"

#define ARC_MAX_DIGITS 64 /* the longest arcs in use are UUIDs, with 39 */

enum { DER_UTF8 = 0x0c, DER_PRINTABLE = 0x13, DER_T61 = 0x14, DER_IA5 = 0x16, DER_GENERAL = 0x1b };
enum { DER_BMP = 0x1e };

/* Java has names for the attributes of RFC 2253 only. */
static const char *keyword_of(struct bytes oid)
{
        static const struct {
                const char *oid, *keyword;
        } rows[] = {
                {"\x55\x04\x03", "CN"},
                {"\x55\x04\x06", "C"},
                {"\x55\x04\x07", "L"},
                {"\x55\x04\x08", "ST"},
                {"\x55\x04\x09", "STREET"},
                {"\x55\x04\x0a", "O"},
                {"\x55\x04\x0b", "OU"},
                {"\x09\x92\x26\x89\x93\xf2\x2c\x64\x01\x19", "DC"},
                {"\x09\x92\x26\x89\x93\xf2\x2c\x64\x01\x01", "UID"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (strlen(rows[i].oid) == oid.len && memcmp(rows[i].oid, oid.data, oid.len) == 0)
                        return rows[i].keyword;
        return NULL;
}

/* Converts the next arc from base 128 to decimal, less @offset. */
static int append_arc(struct bytes *oid, int offset, struct buf *out)
{
        int digits[ARC_MAX_DIGITS] = {0}, n = ARC_MAX_DIGITS, r = buf_append_str(out, ".");

        for (uint32_t byte = 0x80; byte & 0x80;) {
                int carry;

                if (!bytes_take_number(oid, 1, &byte))
                        return -EBADMSG;
                carry = (int)(byte & 0x7f) - (byte & 0x80 ? 0 : offset);
                for (int i = 0; i < ARC_MAX_DIGITS; i++) {
                        carry += digits[i] * 128;
                        digits[i] = (carry % 10 + 10) % 10;
                        carry = (carry - digits[i]) / 10;
                }
                if (carry != 0)
                        return -EBADMSG;
        }
        while (n > 1 && digits[n - 1] == 0)
                n--;
        while (r == 0 && n > 0)
                r = buf_printf(out, "%d", digits[--n]);
        return r;
}

/* The first two arcs are encoded together, as 40 * first + second. */
static int append_oid(struct bytes oid, struct buf *out)
{
        int first = MIN(oid.data[0] / 40, 2), r = buf_printf(out, "%d", first);

        for (int offset = 40 * first; r == 0 && oid.len > 0; offset = 0)
                r = append_arc(&oid, offset, out);
        return r;
}

/* @width: 1 for Latin-1, 2 for UCS-2. */
static int convert_to_utf8(struct bytes text, size_t width, struct buf *out)
{
        int r = 0;

        for (uint32_t c; r == 0 && bytes_take_number(&text, width, &c);) {
                uint8_t bytes[3];
                int len = u8_uctomb(bytes, c, sizeof(bytes));

                r = len < 0 ? -EBADMSG : buf_append(out, bytes, (size_t)len); /* UCS-2 has no surrogates */
        }
        return r == 0 && text.len > 0 ? -EBADMSG : r;
}

static bool is_blank(uint8_t c)
{
        return c == ' ' || c == '\r';
}

static int append_escaped(struct bytes text, struct buf *out)
{
        size_t start = 0, end = text.len;
        int r = 0;

        while (start < end && is_blank(text.data[start]))
                start++;
        while (start < end && is_blank(text.data[end - 1]))
                end--;
        for (size_t i = 0; r == 0 && i < text.len; i++) {
                uint8_t c = text.data[i];
                bool escaped = i < start || i >= end || strchr(",=+<>#;\"\\", c);

                r = c == '\0' ? buf_append_str(out, "\\00") : buf_printf(out, "%s%c", escaped ? "\\" : "", c);
        }
        return r;
}

/* A value that is no string, or whose attribute has no name, is written as its encoding in hex. */
static int append_value(struct bytes encoded, bool named, struct buf *out)
{
        static const uint8_t other_strings[] = {DER_PRINTABLE, DER_T61, DER_IA5, DER_GENERAL, DER_BMP};
        cleanup_with(buf_donep) struct buf utf8 = {0};
        struct bytes rest = encoded, content;
        uint8_t tag = encoded.data[0];
        int r;

        if (!der_take(&rest, tag, &content) || rest.len > 0)
                return -EBADMSG;
        if (named && tag == DER_UTF8)
                return append_escaped(content, out);
        if (named && memchr(other_strings, tag, sizeof(other_strings))) {
                r = convert_to_utf8(content, tag == DER_BMP ? 2 : 1, &utf8);
                return r < 0 ? r : append_escaped((struct bytes){utf8.data, utf8.len}, out);
        }
        r = buf_append_str(out, "#");
        for (size_t i = 0; r == 0 && i < encoded.len; i++)
                r = buf_printf(out, "%02x", encoded.data[i]);
        return r;
}

static int append_attributes(struct bytes set, struct buf *out)
{
        int r = 0;

        while (r == 0 && set.len > 0) {
                struct bytes attribute, oid;
                const char *keyword;

                if (!der_take(&set, DER_SEQUENCE, &attribute) || !der_take(&attribute, DER_OID, &oid) ||
                    oid.len == 0 || attribute.len == 0)
                        return -EBADMSG;
                keyword = keyword_of(oid);
                r = keyword ? buf_append_str(out, keyword) : append_oid(oid, out);
                if (r == 0)
                        r = buf_append_str(out, "=");
                if (r == 0)
                        r = append_value(attribute, keyword, out);
                if (r == 0 && set.len > 0)
                        r = buf_append_str(out, "+");
        }
        return r;
}

int subject_format(const uint8_t *der, size_t len, struct buf *out)
{
        cleanup_with(freep) struct bytes *sets = calloc(len / 2 + 1, sizeof(*sets));
        struct bytes name = {der, len};
        size_t n = 0;
        int r = 0;

        if (!sets)
                return -ENOMEM;
        if (!der_take(&name, DER_SEQUENCE, &name))
                return -EBADMSG;
        while (name.len > 0)
                if (!der_take(&name, DER_SET, &sets[n++]))
                        return -EBADMSG;
        /* The text starts with the last component. */
        while (r == 0 && n > 0) {
                r = append_attributes(sets[--n], out);
                if (r == 0 && n > 0)
                        r = buf_append_str(out, ",");
        }
        return r;
}

static void datum_done(gnutls_datum_t *d)
{
        gnutls_free(d->data);
}

static int read_names(gnutls_x509_crt_t certificate, struct tls_subject *s)
{
        cleanup_with(datum_done) gnutls_datum_t der = {0}, legacy = {0};
        cleanup_with(buf_donep) struct buf name = {0};
        int r = gnutls_x509_crt_get_raw_dn(certificate, &der) < 0 ? -EBADMSG
                                                                  : subject_format(der.data, der.size, &name);

        if (r < 0 || !buf_cstr(&name))
                return r < 0 ? r : -ENOMEM;
        s->name = (char *)buf_take(&name).data;
        r = gnutls_x509_crt_get_dn3(certificate, &legacy, 0);
        if (r == GNUTLS_E_MEMORY_ERROR)
                return -ENOMEM; /* without the legacy name, a Deny ACL could be skipped */
        /* A subject that GnuTLS cannot print was never a principal, so no ACL was written for it. */
        if (r < 0 || !legacy.data || strlen((char *)legacy.data) != legacy.size ||
            strcmp((char *)legacy.data, s->name) == 0)
                return 0;
        s->legacy_name = strdup((char *)legacy.data);
        return s->legacy_name ? 0 : -ENOMEM;
}

int subject_read(const gnutls_datum_t *certificate_der, struct tls_subject *s)
{
        gnutls_x509_crt_t certificate;
        int r;

        if (gnutls_x509_crt_init(&certificate) < 0)
                return -ENOMEM;
        r = gnutls_x509_crt_import(certificate, certificate_der, GNUTLS_X509_FMT_DER) < 0
                    ? -EBADMSG
                    : read_names(certificate, s);
        gnutls_x509_crt_deinit(certificate);
        return r;
}

void subject_done(struct tls_subject *s)
{
        free(s->name);
        free(s->legacy_name);
}
