/* Forwards admin requests to the controller. The request has been authorized here. [any thread] */
#pragma once

#include "api/request.h"

/* Sends an admin request on to the controller, at any time, and responds with whatever that says. false: this
 * broker is the controller or knows of none, or forward_is_permitted() is false. */
bool forward_to_controller(struct api_request *r);
/* Whether this broker may ask the controller in the client's place. A request is forwarded only once, or two
 * brokers that take each other for the controller would never stop. */
bool forward_is_permitted(const struct api_request *r);
