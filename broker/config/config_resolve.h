/* Settings that follow from others: Kafka's synonyms, and its defaults for a properties file. */
#pragma once

#include "config/config.h"

/* May read meta.properties and look up this host's name. -ENOMEM. */
int broker_config_resolve(struct broker_config *c, bool properties) must_check;
