/* What the seeded simulators share: random numbers, their settings, and the search without one rule.
 *
 *   STEPDOWN_SIM_RUNS=N   the number of schedules
 *   STEPDOWN_SIM_SEED=N   the first seed; with STEPDOWN_SIM_RUNS=1, every event is printed */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* The state of a generator for @seed. */
uint64_t sim_seed(uint64_t seed);
/* A random number from 0 to @n - 1. */
int32_t sim_draw(uint64_t *state, int32_t n);
uint64_t sim_runs(void);
uint64_t sim_first_seed(void);

/* Removes each rule in turn, and runs schedules until one fails. @remove returns the name of the rule with
 * that index, or NULL past the last one. @run returns the violation, or NULL. Returns how many removals went
 * unnoticed. */
int sim_count_idle_rules(const char *(*remove)(size_t index), const char *(*run)(uint64_t seed));
