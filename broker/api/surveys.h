/* Finds the requests that are short, but whose responses list all topics of a large cluster. Building one
 * takes milliseconds, so they are served on the bulk thread, where they delay no replication and no request
 * of the controller. Any thread. */
#pragma once

#include "api/request.h"

/* @r has its body. */
bool api_is_large_survey(const struct api_request *r);
