/* Queries ZooKeeper's servers on their client ports, without a login. Any thread.
 *
 * The functions block while they resolve names, and for about two seconds per address that does not respond.
 */
#pragma once

#include "host/ensemble_core.h"

/* By the four-letter command `srvr`. */
enum server_state ensemble_ask_server(const struct ensemble_server *server);
/* Sets the place and state of every server. With @with_voters it also reads the voters, which takes a
 * session; if that fails, the previous ones remain. While a server behind a tunnel does not vote, it opens a
 * session through each other tunnel, to learn where that leads. */
void ensemble_survey(struct ensemble *e, bool with_voters);
