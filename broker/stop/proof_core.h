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

/* A zeroed proof means that the broker has not been queried yet. */
struct stop_proof {
        int64_t process_ms; /* names the process; 0: it has not responded, or does not say */
        int64_t epoch;      /* the broker epoch in the last response */
        int64_t baseline;   /* the broker's count of abandoned records when the stop began */
        int64_t abandoned;  /* records abandoned during the stop, or PROOF_UNKNOWN */
        int64_t exposed;    /* Kafka: its leaders when their followers were last found behind; else 0 */
        bool has_begun;
        bool leads; /* when it was last seen, it led partitions or may have */
};

struct proof_sighting {
        int64_t process_ms, epoch;
        int64_t count; /* PROOF_UNKNOWN: another kind of broker */
        bool leads;
};

enum proof_source {
        PROOF_NOTHING,
        PROOF_SIGHTING, /* the broker has responded */
        PROOF_SILENCE, /* the broker has not responded. If it never has, the stop reports all that its process
                          has abandoned */
        PROOF_HANG,    /* a Stepdown broker's port has accepted the request, but no response came */
        PROOF_FOLLOWERS, /* Apache Kafka counts nothing, so its driver's responses stand in */
};

/* What one response, or its absence, adds to the proof. Zeroed, it adds nothing. */
struct proof_event {
        enum proof_source source;
        struct proof_sighting seen;
        /* With PROOF_FOLLOWERS: the broker's leaders, and the records that their followers lack. Both may be
         * PROOF_UNKNOWN. */
        int64_t leaders, unreplicated;
        int64_t deleted_leaders; /* of `exposed`, those whose topics no longer exist */
        bool is_fenced;          /* Apache Kafka has fenced the broker */
        bool runs_unregistered;  /* the broker is fenced, and its process still runs */
};

/* Adds @ev to the proof. Call it only before the verdict, after which the broker is expected to leave.
 * @leaders: the cluster's last count before @ev, or PROOF_UNKNOWN. */
void proof_note(struct stop_proof *p, const struct proof_event *ev, int64_t leaders);
/* Whether the broker may have had leaders, given the cluster's last count, which may be PROOF_UNKNOWN. */
bool proof_has_led(const struct stop_proof *p, int64_t leaders);
/* A caller with the proof @other joins the stop of @p, which then covers both. */
void proof_merge(struct stop_proof *p, const struct stop_proof *other);
/* The records at risk, given the number that the controller has @counted. Both may be PROOF_UNKNOWN. */
int64_t proof_records_at_risk(const struct stop_proof *p, int64_t counted);

/* The member `proof`. NULL if out of memory. */
json_t *proof_to_json(const struct stop_proof *p);
/* Reads the member `proof` of @parent. Without it, the proof is zeroed. */
struct stop_proof proof_from_json(const json_t *parent);
