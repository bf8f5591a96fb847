/* Recognizes a client's library by the fields of its ApiVersions request (KIP-511). Pure. */
#pragma once

#include "wire/types.h"

/* Whether it is librdkafka 2.10 or later, which discards a broker as soon as a Metadata response omits it. */
bool client_is_recent_rdkafka(struct wire_str software, struct wire_str version);
