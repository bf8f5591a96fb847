#include "driver/driver.h"

const struct driver_ops *driver_of(enum broker_kind kind)
{
        return kind == BROKER_KAFKA      ? kafka_driver
               : kind == BROKER_REDPANDA ? redpanda_driver
                                         : stepdown_driver;
}

bool driver_has(enum broker_kind kind, enum driver_cap cap)
{
        return driver_of(kind)->caps & cap;
}
