/* Any bytes as a broker's metadata backup, with a valid checksum, and the recovery plan that follows from it.
 */
#include "fuzz.h"

#include "cli/recover/recover_core.h"
#include "wire/crc32c.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        cleanup_with(backup_done) struct backup first = {0}, second = {0};
        cleanup_with(buf_donep) struct buf sealed = {0}, formatted = {0};
        cleanup_with(recover_plan_done) struct recover_plan plan = {0};
        struct found_replica replica = {1, {.topic = "t", .partition = 2}};
        json_auto_t *empty = json_object();

        FUZZ_CHECK(buf_printf(&sealed, "%08x\n", crc32c(0, data, size)) == 0 &&
                   buf_append(&sealed, data, size) == 0);
        if (backup_parse((const char *)sealed.data, sealed.len, &first) < 0)
                return 0;
        FUZZ_CHECK(backup_format(&first, &formatted) == 0);
        FUZZ_CHECK(backup_parse((const char *)formatted.data, formatted.len, &second) == 0);
        FUZZ_CHECK(backup_digest(first.znodes) == backup_digest(second.znodes) &&
                   !backup_find_loss(&first, second.znodes));
        (void)!recover_plan_make(
                &(struct recover_input){
                        .backup = first.znodes, .present = empty, .replicas = &replica, .n_replicas = 1},
                &plan);
        return 0;
}
