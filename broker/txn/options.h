/* Settings and fixed limits of the transaction coordinator. The settings are described in config/config.c. */
#pragma once

#include <stdint.h>

#define TXN_ID_MAX_BYTES 1024

struct txn_options {
        int64_t max_timeout_ms, id_expiration_ms;
        int32_t max_ids;
};
