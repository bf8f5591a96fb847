/* Skips a cmocka test with a reason, which ./check reports. Include cmocka.h before using it. */
#pragma once

#define skip_because(reason)                                                                                 \
        do {                                                                                                 \
                print_message("skipped because %s\n", reason);                                               \
                skip();                                                                                      \
        } while (0)
