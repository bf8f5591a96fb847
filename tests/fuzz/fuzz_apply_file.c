/* The file of `stepdown apply`. */
#include "cli/apply/wanted_core.h"
#include "cli/common/yaml_json.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
        cleanup_with(arena_donep) struct arena arena = {0};
        json_auto_t *tree = NULL;
        struct reason why;
        struct wanted w;

        if (yaml_to_json(data, len, true, &tree, &why) < 0 || wanted_read(tree, &arena, &w, &why) < 0)
                return 0;
        for (int32_t i = 0; i < w.acls.n; i++)
                FUZZ_CHECK(!acl_never_matches(&w.acls.items[i]));
        for (const struct wanted_topic *t = w.topics.items; t < w.topics.items + w.topics.n; t++)
                for (const struct wanted_setting *s = t->settings; s < t->settings + t->n_settings; s++)
                        FUZZ_CHECK(wanted_is_same(s->value, s->value) &&
                                   !wanted_deletes_records(s->key, s->value, s->value));
        return 0;
}
