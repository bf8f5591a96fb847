/* /stepdown/deleted/BROKER/TOPIC_ID.TOPIC: a *deletion order* for a broker that was offline when the topic
 * was deleted. It has no data. A broker creates its own folder, and thereby promises to carry out its orders
 * after each registration, before it accepts a request from the controller. */
#pragma once

#define ZNODE_DELETED        "/stepdown/deleted"
#define ZNODE_DELETED_FOLDER ZNODE_DELETED "/%d"
#define ZNODE_DELETED_ORDER  ZNODE_DELETED_FOLDER "/%s.%s"
