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

bool status_is_success(int status)
{
        return status >= DRIVER_OK && status <= 202;
}

enum response_kind response_of_status(int status)
{
        /* Any web server returns these, so only a valid body makes them a response. */
        if (status_is_success(status) || status == DRIVER_UNKNOWN_BROKER)
                return RESPONSE_NONE;
        switch (status) {
        case 400:
                return RESPONSE_INVALID;
        case 401:
                return RESPONSE_UNAUTHENTICATED;
        case DRIVER_DENIED:
                return RESPONSE_DENIED;
        case DRIVER_BUSY:
                return RESPONSE_BUSY;
        case DRIVER_ENDED:
                return RESPONSE_STALE;
        case DRIVER_WAIT:
                return RESPONSE_WAIT;
        default:
                return status < 500 ? RESPONSE_UNEXPECTED : RESPONSE_UNAVAILABLE;
        }
}
