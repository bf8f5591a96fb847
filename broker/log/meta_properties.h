/* The file meta.properties of a log directory. Any thread. */
#pragma once

#include <stdint.h>

/* The broker ID that the directory @dir stores; -1 if the file is missing or malformed, or has no ID. */
int32_t meta_properties_broker_id(const char *dir);
/* The cluster ID that it stores; "" in the same cases. */
void meta_properties_cluster_id(const char *dir, char ret[256]);
