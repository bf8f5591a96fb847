#include "wire/internal_topics.h"

#define REPLACEMENT_CHARACTER 0xfffd

const char *const internal_topic_names[N_INTERNAL_TOPICS] = {OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

enum internal_topic internal_topic_find(struct wire_str name)
{
        enum internal_topic t = 0;

        while (t < N_INTERNAL_TOPICS && !wire_str_equal(name, internal_topic_names[t]))
                t++;
        return t;
}

static uint32_t next_code_point(struct wire_str s, int32_t *at)
{
        uint32_t c = (uint8_t)s.data[(*at)++];
        int more = c >= 0xf0 ? 3 : c >= 0xe0 ? 2 : 1;

        if (c < 0x80)
                return c;
        if (c < 0xc2 || c > 0xf4)
                return REPLACEMENT_CHARACTER;
        for (c &= 0x3fU >> more; more > 0; more--) {
                if (*at == s.len || (s.data[*at] & 0xc0) != 0x80)
                        return REPLACEMENT_CHARACTER;
                c = c << 6 | (s.data[(*at)++] & 0x3f);
        }
        return c;
}

/* Kafka takes the absolute value of Java's String.hashCode(), which runs over UTF-16 code units. */
int32_t internal_topic_partition_for(struct wire_str key, int32_t n_partitions)
{
        uint32_t hash = 0;

        for (int32_t at = 0; at < key.len;) {
                uint32_t c = next_code_point(key, &at);

                if (c > 0xffff) {
                        hash = 31 * hash + 0xd800 + ((c - 0x10000) >> 10);
                        c = 0xdc00 + (c & 0x3ff);
                }
                hash = 31 * hash + c;
        }
        return (int32_t)hash == INT32_MIN ? 0 : abs((int32_t)hash) % n_partitions;
}
