#include "search.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define RUNS 100000

uint64_t sim_seed(uint64_t seed)
{
        uint64_t state = seed * UINT64_C(0x9E3779B97F4A7C15);

        return state ^ state >> 29;
}

int32_t sim_draw(uint64_t *state, int32_t n)
{
        *state = *state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        return (int32_t)((*state >> 32) * (uint64_t)n >> 32);
}

static uint64_t setting(const char *name, uint64_t otherwise)
{
        const char *text = getenv(name);

        return text ? strtoull(text, NULL, 0) : otherwise;
}

uint64_t sim_runs(void)
{
        return setting("STEPDOWN_SIM_RUNS", RUNS);
}

uint64_t sim_first_seed(void)
{
        return setting("STEPDOWN_SIM_SEED", 1);
}

/* Returns 0 if a schedule fails. */
static int search(const char *(*run)(uint64_t seed))
{
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        for (uint64_t seed = 1; seed <= sim_runs(); seed++) {
                const char *violation = run(seed);

                if (violation) {
                        (void)dprintf(STDOUT_FILENO, "seed %llu: %s\n", (unsigned long long)seed, violation);
                        return 0;
                }
        }
        (void)dprintf(STDOUT_FILENO, "NOTHING FOUND\n");
        return 1;
}

/* Each search has its own process, because an assertion of the product may notice the removal first. */
int sim_count_idle_rules(const char *(*remove)(size_t index), const char *(*run)(uint64_t seed))
{
        const char *name;
        int missed = 0;

        (void)fflush(stdout);
        for (size_t i = 0; (name = remove(i)); i++) {
                int status = 0;
                pid_t pid;

                (void)dprintf(STDOUT_FILENO, "without %s: ", name);
                pid = fork();
                if (pid == 0)
                        _exit(search(run));
                if (pid < 0 || waitpid(pid, &status, 0) != pid)
                        missed++;
                else
                        missed += status != 0 && !(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
        }
        return missed;
}
