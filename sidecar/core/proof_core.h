/* What the broker's own process has proven about a stop. Pure; any thread.
 *
 * The controller, its drain slot, the sidecar and the hook can each be replaced during a stop. The process
 * that acknowledged the records cannot, so it counts those that a successor lacked, and a stop compares that
 * count at its beginning and at its end. The proof travels in the request, the saved drain and the status, so
 * that whichever process continues the stop continues the comparison. */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define PROOF_UNKNOWN (-1)

/* Zeroed, the broker has not been queried yet. */
struct stop_proof {
        int64_t process_ms; /* names the process; 0: it has not responded, or does not say */
        int64_t epoch;      /* of its last response */
        int64_t baseline;   /* its count when the stop began */
        int64_t abandoned;  /* records since then, or PROOF_UNKNOWN */
        int64_t exposed;    /* Kafka: its leaders when their followers were last found behind; else 0 */
        bool has_begun;
        bool is_counted; /* the broker keeps such a count */
        bool leads;      /* when it was last seen, it led partitions or may have */
};

struct proof_sighting {
        int64_t process_ms, epoch;
        int64_t count; /* PROOF_UNKNOWN: release 0.5 or earlier, or another kind of broker */
        bool leads;
};

void proof_note(struct stop_proof *p, struct proof_sighting seen);
/* The broker has not responded. If it never has, the stop answers for the whole life of its process.
 * @hangs: a Stepdown broker's port has accepted the request. */
void proof_note_silence(struct stop_proof *p, bool hangs);
/* Apache Kafka counts nothing, so its driver's responses stand in: the broker has @leaders, whose followers
 * lack @unreplicated records. Both may be PROOF_UNKNOWN. */
void proof_note_followers(struct stop_proof *p, int64_t leaders, int64_t unreplicated);
/* Whether the broker may have had leaders, given the cluster's last count, which may be PROOF_UNKNOWN. */
bool proof_has_led(const struct stop_proof *p, int64_t leaders);
/* Apache Kafka has fenced the broker before the verdict. @leaders: the last count before that. */
void proof_note_fencing(struct stop_proof *p, int64_t leaders);
/* A caller with the proof @other joins the stop of @p, which then covers both. */
void proof_merge(struct stop_proof *p, const struct stop_proof *other);
/* The records at risk, given the number that the controller has @counted. Both may be PROOF_UNKNOWN. */
int64_t proof_records_at_risk(const struct stop_proof *p, int64_t counted);

/* The member `proof`. NULL if out of memory. */
json_t *proof_to_json(const struct stop_proof *p);
/* Reads that member of @parent. Without it, the proof is zeroed. */
struct stop_proof proof_from_json(const json_t *parent);
