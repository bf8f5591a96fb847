/* Any bytes as a broker's metadata backup, with a valid checksum, and the recovery plan that follows from it.
 */
#include "fuzz.h"

#include "backup/content_core.h"
#include "backup/leftover_core.h"
#include "cli/recover/recover_core.h"
#include "wire/crc32c.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        cleanup_with(backup_done) struct backup first = {0}, second = {0};
        cleanup_with(buf_donep) struct buf sealed = {0}, formatted = {0};
        cleanup_with(recover_plan_done) struct recover_plan plan = {0};
        cleanup_with(backup_marks_done) struct backup_marks marks = {0};
        struct found_replica replica = {.broker = 1, .log = {.topic = "t", .partition = 2}};
        json_auto_t *empty = json_object();
        cleanup_with(content_index_done) struct content_index index = {0};
        json_auto_t *deletions = json_object();

        FUZZ_CHECK(buf_printf(&sealed, "%08x\n", crc32c(0, data, size)) == 0 &&
                   buf_append(&sealed, data, size) == 0);
        backup_marks_parse((const char *)data, size, &marks);
        if (backup_parse((const char *)sealed.data, sealed.len, &first) < 0)
                return 0;
        FUZZ_CHECK(content_index_build(&index, first.znodes) == 0 &&
                   backup_format(&first, &index.members, &formatted) == 0);
        FUZZ_CHECK(backup_parse((const char *)formatted.data, formatted.len, &second) == 0);
        FUZZ_CHECK(backup_content_digest(&first) == backup_content_digest(&second));
        FUZZ_CHECK(!backup_why_foreign(
                &second.owner, &(struct backup_finder){first.owner.broker_id, first.owner.cluster_id, true}));
        FUZZ_CHECK(first.lineage.head.number == second.lineage.head.number);
        FUZZ_CHECK(lineage_merge(&second.lineage, &first.lineage) == 0 &&
                   lineage_extend(&second.lineage, "w") == 0);
        FUZZ_CHECK(content_compare(deletions, second.znodes, empty) == 0 &&
                   leftover_note_retired(&second, 1, deletions) == 0);
        FUZZ_CHECK(content_apply(&index, second.znodes, deletions) == 0 && index.members.len == 0 &&
                   json_object_update(second.znodes, first.znodes) == 0);
        replica.is_leftover =
                leftover_is_proven(&(struct replica_directory){1, "t", 2, {{0}}}, &second, empty);
        (void)backup_judge(&first, 0, &marks);
        (void)!recover_plan_make(&(struct recover_input){.backup = first.znodes,
                                                         .deleting = first.deleting,
                                                         .present = empty,
                                                         .replicas = &replica,
                                                         .n_replicas = 1},
                                 &plan);
        return 0;
}
