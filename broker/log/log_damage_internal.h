/* What the files of the partition log share about damage; see log_damage.h. No other module includes it. */
#pragma once

#include "log/partition_log_internal.h"
#include "wire/record_batch.h"

/* --- log_damage.c --- */
/* Whether @error, from reading a segment that the log lists, means that stored bytes are wrong or gone. */
bool log_error_is_damage(int error);
/* Whether a flipped bit can have made one number of the other. */
bool differ_in_one_bit(int64_t a, int64_t b);
/* Marks @s as damaged, and logs @cause unless it is NULL or the damage is known. Any thread. */
void log_note_damage(struct segment *s, int64_t offset, const char *cause);
/* The same if log_error_is_damage(@error). */
void log_note_read_error(struct segment *s, int64_t offset, int error);
/* The same for an error from reading the transaction index. */
void log_note_index_error(struct segment *s, int error);
/* For marks, which take no disk space. If it fails all the same, the cost is a late or a needless repair. */
void log_create_empty_file(const char *path);
/* Creates the mark of @s under its final name, and syncs it. -errno. */
int log_sync_damage_mark(const struct segment *s) must_check;
void log_remove_damage_mark(const struct partition_log *l, int64_t base_offset);
/* Call before deleting the segments below @base_offset, so that the next start does not take them for lost.
 */
void log_mark_first(const struct partition_log *l, int64_t base_offset);
/* Call before storing a batch behind an offset gap, so that recovery does not take the gap for a flipped bit.
 */
void log_mark_gaps(struct partition_log *l);
/* Whether that was ever called, whatever the topic's cleanup.policy is now. */
bool log_has_gaps_mark(const struct partition_log *l);
/* Inserts a damaged segment without a file at index @at. -ENOMEM. */
int log_insert_placeholder(struct partition_log *l, size_t at, int64_t base_offset, const char *cause)
        must_check;
/* Whether @b has the right CRC, and the leader epoch that @epochs have for its offsets. */
bool log_batch_is_sound(const struct record_batch *b, const struct epoch_cache *epochs);
/* After recovery: truncates the last batch if its base offset or leader epoch is evidently corrupt, or
 * notes it as suspect (log_cut.h). @stored: the epoch checkpoint. @clean: the shutdown was clean. */
int log_drop_flipped_tail(struct partition_log *l, const struct epoch_cache *stored, bool clean) must_check;
/* After recovery: marks the last batch as damaged if the epoch checkpoint contradicts it. */
void log_check_last_epoch(struct partition_log *l);
/* After recovery: finds what is missing. The log began at @known_start or later when it was last used. */
int log_load_damage(struct partition_log *l, const struct log_dir_listing *files, int64_t known_start,
                    bool clean) must_check;

/* --- log_gaps.c --- */
/* Call after a compaction, without locks: records on disk that each segment ends where the next one begins,
 * if that is so. */
void log_note_contiguous(struct partition_log *l);
/* Whether that is recorded. */
bool log_is_contiguous(const struct partition_log *l);
/* @s ends before @next. 0: Apache Kafka's compaction explains that. -ENODATA: records are lost. */
int log_explain_gap(const struct partition_log *l, struct segment *s, int64_t next) must_check;

/* --- replaying into a producer state other than the log's own, which may be NULL at first --- */
int log_producers_note_in(struct producer_state **producers, const struct batch_meta *b, int64_t now_ms)
        must_check;
bool log_txn_ended_in(const struct producer_state *producers, const struct batch_meta *b,
                      struct aborted_txn *ret);
/* Notes @b, and appends a struct aborted_txn to @entries if it aborts a transaction. -ENOMEM. */
int log_replay_batch(struct producer_state **producers, const struct batch_meta *b, struct buf *entries)
        must_check;
