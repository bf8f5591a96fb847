#include "principal/java_regex.h"

#include <ctype.h>
#include <string.h>
#include <unistr.h>

#include "auth/security_settings.h"

#define DEPTH_MAX     32
#define DIGITS        "0123456789"
#define BLANKS        " \t\n\v\f\r"
#define BREAKS        "\\x{85}\\x{2028}\\x{2029}" /* Java's line terminators besides CR and LF */
#define INPUT_END     "(?=(?:\\r\\n|[\\r" BREAKS "]|(?<!\\r)\\n)?\\z)"
#define LINE_END      "(?=[\\r" BREAKS "]|(?<!\\r)\\n|\\z)"
#define LINE_START    "(?!\\z)(?:\\A|(?<=[\\n" BREAKS "])|(?<=\\r)(?!\\n))"
#define ASCII_CLASSES "Lower,Upper,ASCII,Alpha,Digit,Alnum,Punct,Graph,Print,Blank,Cntrl,XDigit,Space"
#define CATEGORIES                                                                                           \
        "L,Lu,Ll,Lt,Lm,Lo,M,Mn,Mc,Me,N,Nd,Nl,No,P,Pc,Pd,Ps,Pe,Pi,Pf,Po,S,Sm,Sc,Sk,So,Z,Zs,Zl,Zp,C,Cc,Cf"

static const char flag_letters[] = "ismx";
enum { IGNORE_CASE = 1, DOT_ALL = 2, MULTILINE = 4, COMMENTS = 8 };

struct translator {
        const char *at;
        struct buf *out;
        struct reason *why;
        bool failed;
        unsigned flags;
        int depth, n_groups;
        uint64_t referenced; /* by the pattern itself */
        uint64_t sticky;     /* Java does not reset them when it backtracks */
        uint64_t looped;     /* they repeat, and have a fixed length */
        uint64_t optional;   /* a match need not pass through them */
};

/* What a quantifier must know about its operand. */
struct piece {
        bool may_be_empty;
        bool varies;            /* it has an alternative or a variable count */
        uint64_t groups, inner; /* those that it contains, with and without itself */
};

/* Keeps the first reason, and ends the input so that every loop stops. */
static void fail(struct translator *t, const char *problem)
{
        if (!t->failed)
                reason_format(t->why, "%s", problem);
        t->failed = true;
        t->at = "";
}

static void unsupported(struct translator *t, const char *construct)
{
        char problem[160];

        (void)snprintf(problem, sizeof(problem),
                       "has a construct at '%.20s' that Stepdown cannot evaluate as Java does; rewrite it",
                       construct);
        fail(t, problem);
}

static printf_like(2, 3) void emit(struct translator *t, const char *format, ...)
{
        char text[128];
        va_list args;
        int len;

        va_start(args, format);
        len = vsnprintf(text, sizeof(text), format, args);
        va_end(args);
        if (len >= (int)sizeof(text) || buf_append_str(t->out, text) < 0)
                fail(t, "is too long");
}

static bool take(struct translator *t, const char *text)
{
        bool found = strncmp(t->at, text, strlen(text)) == 0;

        t->at += found ? strlen(text) : 0;
        return found;
}

static bool is_one_of(char c, const char *set)
{
        return c && strchr(set, c);
}

static void skip_comments(struct translator *t)
{
        while (t->flags & COMMENTS && is_one_of(*t->at, BLANKS "#"))
                t->at += *t->at == '#' ? strcspn(t->at, "\r\n") : 1;
}

/* --- characters --- */

static uint32_t take_number(struct translator *t, int base, size_t min_digits, size_t max_digits)
{
        size_t n = MIN(strspn(t->at, base == 8 ? "01234567" : DIGITS "abcdefABCDEF"), max_digits);
        char digits[8] = "";

        memcpy(digits, t->at, n);
        t->at += n;
        if (n < min_digits)
                fail(t, "is not a regular expression: a character's number is too short");
        /* Java would continue the number after the blank. */
        if (n < max_digits && t->flags & COMMENTS && is_one_of(*t->at, BLANKS "#"))
                unsupported(t, t->at);
        return (uint32_t)strtoul(digits, NULL, base);
}

static uint32_t take_character(struct translator *t)
{
        static const char letters[] = "tnrfae", controls[] = "\t\n\r\f\a\033";
        const char *start = t->at;
        ucs4_t c = 0;
        int len;

        if (take(t, "\\x{")) {
                c = take_number(t, 16, 1, 6);
                if (!take(t, "}"))
                        unsupported(t, start);
                return c;
        }
        if (take(t, "\\x"))
                return take_number(t, 16, 2, 2);
        if (take(t, "\\u"))
                return take_number(t, 16, 4, 4);
        if (take(t, "\\0"))
                return take_number(t, 8, 1, *t->at <= '3' ? 3 : 2);
        if (take(t, "\\") && is_one_of(*t->at, letters))
                return (uint32_t)controls[strchr(letters, *t->at++) - letters];
        len = u8_strmbtouc(&c, (const uint8_t *)t->at);
        if (len <= 0)
                fail(t, "is not a regular expression: it ends early, or is not UTF-8");
        else if (*start == '\\' && isalnum((unsigned char)*t->at))
                unsupported(t, start);
        else
                t->at += len;
        return c;
}

/* Within a class. Java ignores the case only of ASCII letters, and PCRE2 would ignore that of all. */
static void emit_range(struct translator *t, uint32_t first, uint32_t last)
{
        emit(t, "\\x{%x}-\\x{%x}", first, last);
        for (uint32_t c = first; t->flags & IGNORE_CASE && c <= last && c <= 'z'; c++)
                if (isalpha((int)c))
                        emit(t, "%c", (int)(c ^ ('a' - 'A')));
}

static bool is_named_class(const char *at)
{
        return at[0] == '\\' && is_one_of(at[1], "dDsSwWhHvVpP");
}

/* Within a class. PCRE2 mistakes the complement of an ASCII class if another class follows it, unless the
 * characters beyond ASCII are listed. */
static void take_named_class(struct translator *t)
{
        const char *start = t->at, letter = start[1];
        const char *beyond = is_one_of(letter, "DSWP") ? "\\x{80}-\\x{10ffff}" : "";
        char name[16] = "", *category;
        int len = 0;

        t->at += 2;
        if (letter != 'p' && letter != 'P') {
                emit(t, "\\%c%s", letter, beyond);
                return;
        }
        if (sscanf(t->at, "{%15[A-Za-z]}%n", name, &len) != 1)
                (void)sscanf(t->at, "%1[A-Z]%n", name, &len); /* len tells */
        t->at += len;
        category = name + (strncmp(name, "Is", 2) == 0 ? 2 : 0);
        /* Java 9 changed what these classes mean when case is ignored. */
        if (len == 0 || (t->flags & IGNORE_CASE && list_has("Lower,Upper,Lu,Ll,Lt", ',', category))) {
                unsupported(t, start);
                return;
        }
        if (list_has(CATEGORIES, ',', category)) {
                emit(t, "\\%c{%s}", letter, category);
        } else if (list_has(ASCII_CLASSES, ',', name)) {
                for (char *c = name; *c; c++)
                        *c = (char)tolower((unsigned char)*c);
                emit(t, "[:%s%s:]%s", letter == 'P' ? "^" : "", name, beyond);
        } else {
                unsupported(t, start);
        }
}

static void take_range(struct translator *t)
{
        uint32_t first = take_character(t), last = first;

        if (t->at[0] == '-' && !is_one_of(t->at[1], "[]")) {
                t->at++;
                last = take_character(t);
        }
        emit_range(t, first, last);
}

/* After its '['. A class within a class is a union. */
static void take_class(struct translator *t)
{
        const char *start = t->at - 1;
        const bool negated = take(t, "^");
        const char *first = t->at; /* where ']' is an ordinary character */

        emit(t, "[%s", negated ? "^" : "");
        for (int depth = 1; depth > 0 && !t->failed;) {
                /* Java 9 changed how negation applies to unions. Before a hyphen, \v is one character. */
                if (take(t, "[^") || (negated && take(t, "[")) || take(t, "\\v-")) {
                        unsupported(t, start);
                } else if (take(t, "&&")) {
                        fail(t, "intersects character classes, which Java can but Stepdown cannot; list the "
                                "characters instead");
                } else if (take(t, "[:")) {
                        fail(t, "has a POSIX class, which Java reads as single letters; write \\p{Alnum} or "
                                "the like");
                } else if (take(t, "[")) {
                        first = t->at;
                        depth++;
                } else if (t->at != first && take(t, "]")) {
                        depth--;
                } else if (is_named_class(t->at)) {
                        take_named_class(t);
                } else {
                        take_range(t);
                }
        }
        /* Java skips comments even here. */
        if (!t->failed && t->flags & COMMENTS && start + strcspn(start, BLANKS "#") < t->at)
                unsupported(t, start);
        emit(t, "]");
}

/* --- structure --- */

static struct piece take_alternatives(struct translator *t);

static void take_flags(struct translator *t)
{
        for (; is_one_of(*t->at, flag_letters); t->at++)
                t->flags |= 1U << (strchr(flag_letters, *t->at) - flag_letters);
        for (bool off = take(t, "-"); off && is_one_of(*t->at, flag_letters); t->at++)
                t->flags &= ~(1U << (strchr(flag_letters, *t->at) - flag_letters));
}

/* Copies a group's name and its '>'. */
static void take_name(struct translator *t)
{
        while (isalnum((unsigned char)*t->at))
                emit(t, "%c", *t->at++);
        if (!take(t, ">"))
                unsupported(t, t->at);
        emit(t, ">");
}

/* After its '('. */
static struct piece take_group(struct translator *t)
{
        const char *start = t->at - 1;
        const unsigned outer_flags = t->flags;
        const bool behind = take(t, "?<=") || take(t, "?<!");
        const bool looks = behind || take(t, "?=") || take(t, "?!");
        const bool atomic = looks || take(t, "?>"), negative = looks && t->at[-1] == '!';
        uint64_t own = 0;
        struct piece p;

        if (atomic) {
                if (behind)
                        emit(t, "(?C%d)", JAVA_REGEX_LOOKBEHIND);
                emit(t, "(?%s%c", behind ? "<" : "", start[2 + behind]);
        } else if (take(t, "?<")) {
                own = JAVA_REGEX_GROUP(++t->n_groups);
                emit(t, "(?<");
                take_name(t);
        } else if (take(t, "?")) {
                take_flags(t);
                if (take(t, ")")) /* they apply to the rest of the enclosing group */
                        return (struct piece){.may_be_empty = true};
                if (!take(t, ":"))
                        unsupported(t, start);
                emit(t, "(?:");
        } else {
                own = JAVA_REGEX_GROUP(++t->n_groups);
                emit(t, "(");
        }
        p = take_alternatives(t);
        if (!take(t, ")"))
                fail(t, "is not a regular expression: a parenthesis is not closed");
        emit(t, ")");
        t->flags = outer_flags;
        t->sticky |= atomic ? p.groups : 0;
        t->optional |= negative || behind ? p.groups : 0;
        return (struct piece){p.may_be_empty || looks, p.varies && !looks, p.groups | own, p.groups};
}

static bool take_anchor(struct translator *t)
{
        if (take(t, "^"))
                emit(t, "%s", t->flags & MULTILINE ? LINE_START : "\\A");
        else if (take(t, "$"))
                emit(t, "%s", t->flags & MULTILINE ? LINE_END : INPUT_END);
        else if (take(t, "\\Z"))
                emit(t, INPUT_END);
        else if (take(t, "\\A") || take(t, "\\z"))
                emit(t, "\\%c", t->at[-1]);
        else if (take(t, "\\b") || take(t, "\\B"))
                emit(t, "(?C%d)\\%c", JAVA_REGEX_WORD_BOUNDARY, t->at[-1]);
        else
                return false;
        return true;
}

static bool take_back_reference(struct translator *t)
{
        const char *start = t->at;

        if (take(t, "\\k<")) {
                t->referenced = UINT64_MAX;
                emit(t, "\\k<");
                take_name(t);
        } else if (start[0] == '\\' && is_one_of(start[1], "123456789") && !is_one_of(start[2], DIGITS)) {
                t->referenced |= JAVA_REGEX_GROUP(start[1] - '0');
                t->at += 2;
                emit(t, "\\g{%c}", start[1]);
        } else {
                return false;
        }
        if (t->flags & (IGNORE_CASE | COMMENTS))
                unsupported(t, start);
        return true;
}

static struct piece take_atom(struct translator *t)
{
        if (take(t, "("))
                return take_group(t);
        if (take_anchor(t) || take_back_reference(t))
                return (struct piece){.may_be_empty = true};
        if (is_one_of(*t->at, "*+?{")) {
                fail(t, "is not a regular expression: a quantifier has nothing to repeat");
        } else if (take(t, "[")) {
                take_class(t);
        } else if (take(t, ".")) {
                emit(t, "%s", t->flags & DOT_ALL ? "\\p{Any}" : "[^\\r\\n" BREAKS "]");
        } else if (is_named_class(t->at)) {
                emit(t, "[");
                take_named_class(t);
                emit(t, "]");
        } else {
                uint32_t c = take_character(t);

                emit(t, "[");
                emit_range(t, c, c);
                emit(t, "]");
        }
        return (struct piece){0};
}

/* Returns false if there is none. A maximum of -1 is unlimited. */
static bool take_count(struct translator *t, long *ret_min, long *ret_max)
{
        const char *start = t->at;

        if (is_one_of(*start, "*+?")) {
                *ret_min = *start == '+';
                *ret_max = *start == '?' ? 1 : -1;
                t->at++;
                return true;
        }
        if (!take(t, "{"))
                return false;
        *ret_min = *ret_max = strtol(t->at, NULL, 10);
        t->at += strspn(t->at, DIGITS);
        if (take(t, ","))
                *ret_max = *t->at == '}' ? -1 : strtol(t->at, NULL, 10);
        t->at += strspn(t->at, DIGITS);
        if (!is_one_of(start[1], DIGITS) || !take(t, "}") || *ret_max == 0)
                unsupported(t, start);
        return !t->failed;
}

static struct piece take_quantified(struct translator *t)
{
        const char *start = t->at, *count;
        const size_t out_start = t->out->len;
        struct piece p = take_atom(t);
        const bool is_group = *start == '(' && t->out->len > out_start;
        long min, max;

        skip_comments(t);
        count = t->at;
        if (!take_count(t, &min, &max))
                return p;
        emit(t, "%.*s", (int)(t->at - count), count);
        /* The two libraries end a loop differently after an empty iteration. */
        if (p.may_be_empty && !(is_group && *count == '?'))
                unsupported(t, start);
        skip_comments(t);
        if (take(t, "+")) {
                /* Java makes each iteration atomic, and PCRE2 only the whole loop. */
                if (p.varies && min > 1)
                        unsupported(t, start);
                emit(t, "+");
                t->sticky |= p.groups;
        } else if (take(t, "?")) {
                emit(t, "?");
        }
        /* Java's loop for a group of fixed length restores only that group, and only once. */
        if (*count != '?') {
                t->sticky |= p.varies ? p.inner & t->looped : p.inner;
                t->looped |= p.varies ? 0 : p.groups;
        }
        t->optional |= p.groups;
        p.may_be_empty |= min == 0;
        p.varies |= min != max;
        return p;
}

static struct piece take_alternatives(struct translator *t)
{
        bool branch_may_be_empty = true, branches = false;
        struct piece all = {0};

        if (++t->depth > DEPTH_MAX)
                fail(t, "has too many nested groups");
        for (skip_comments(t); *t->at && *t->at != ')'; skip_comments(t)) {
                struct piece p;

                if (take(t, "|")) {
                        emit(t, "|");
                        all.may_be_empty |= branch_may_be_empty;
                        branch_may_be_empty = branches = true;
                        continue;
                }
                p = take_quantified(t);
                branch_may_be_empty &= p.may_be_empty;
                all.varies |= p.varies;
                all.groups |= p.groups;
        }
        all.may_be_empty |= branch_may_be_empty;
        all.varies |= branches;
        t->optional |= branches ? all.groups : 0;
        t->depth--;
        return all;
}

/* Like Java, it replaces \Q...\E before it parses. */
static int remove_quoting(const char *at, const char *end, struct buf *out)
{
        bool quoted = false;
        int r = 0;

        for (size_t len; r == 0 && at < end; at += len) {
                bool escape = at[0] == '\\' && at + 1 < end;
                bool toggles = escape && at[1] == (quoted ? 'E' : 'Q');

                len = toggles || (escape && !quoted) ? 2 : 1;
                if (toggles)
                        quoted = !quoted;
                else if (quoted && isascii(*at))
                        r = buf_printf(out, "\\x%02x", *at);
                else
                        r = buf_append(out, at, len);
        }
        return r;
}

int java_regex_translate(const char *pattern, size_t len, struct buf *out, uint64_t *ret_unreliable,
                         struct reason *why)
{
        cleanup_with(buf_donep) struct buf plain = {0};
        struct translator t = {.out = out, .why = why};

        if (remove_quoting(pattern, pattern + len, &plain) < 0 || !buf_cstr(&plain) || !buf_cstr(out))
                return reason_set(why, "is too long");
        t.at = buf_cstr(&plain);
        (void)take_alternatives(&t); /* no quantifier follows */
        if (*t.at)
                fail(&t, "is not a regular expression: a parenthesis was not opened");
        if (t.referenced & t.sticky & t.optional)
                fail(&t, "refers to a group that Stepdown cannot capture as Java does; move it out of its "
                         "loop or lookaround");
        if (t.failed)
                return -EINVAL;
        *ret_unreliable = t.sticky & t.optional;
        return 0;
}

bool java_regex_can_evaluate(unsigned callout, const char *subject, size_t at)
{
        /* Before Java 19, \b takes letters outside ASCII for parts of words. */
        if (callout == JAVA_REGEX_WORD_BOUNDARY)
                return isascii(subject[at]) && (at == 0 || isascii(subject[at - 1]));
        /* Java steps back in UTF-16 units, of which a four-byte character has two. */
        return strcspn(subject, "\xf0\xf1\xf2\xf3\xf4") >= at;
}
