"""A stopping broker gives its clients time to request the new leaders."""

import signal
import time

from harness import DrainCase, connect, is_closed


class Linger(DrainCase):
    def test_connections_outlive_a_leadership_transfer_by_sigterm(self):
        self.place("t", [[1, 2, 3]])
        self.cluster.wait_in_sync()
        with connect(self.cluster[1], 60) as connection:
            start = time.monotonic()
            self.cluster[1].signal(signal.SIGTERM)
            self.assertTrue(is_closed(connection))
            self.assertGreater(time.monotonic() - start, 0.45)
