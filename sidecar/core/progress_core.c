#include "core/progress_core.h"

bool progress_note(struct progress *best, const struct progress *seen)
{
        bool moved = seen->turn != 0 && seen->turn != best->turn;

        if (moved)
                *best = (struct progress){.turn = seen->turn};
        /* One broker's figures say nothing about another's. */
        if (seen->awaited != 0 && seen->awaited != best->awaited) {
                best->awaited = seen->awaited;
                for (int m = PROGRESS_LEADERS; m < N_PROGRESS_MEASURES; m++)
                        best->left[m] = 0;
        }
        for (int m = 0; m < N_PROGRESS_MEASURES; m++) {
                bool is_lower = seen->left[m] < best->left[m];

                if (seen->left[m] <= 0)
                        continue;
                if (is_lower || best->left[m] == 0)
                        best->left[m] = seen->left[m];
                moved |= is_lower;
        }
        return moved;
}
