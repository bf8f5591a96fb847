"""Which records the background verification reads."""

import subprocess
import unittest

import cluster as c
from harness import ClusterCase

PASSES, BYTES = "stepdown_log_verify_passes_total", "stepdown_log_verified_bytes_total"


class Passes(ClusterCase):
    brokers, sidecars = 1, False
    config = {"log.verify.interval.ms": 8000}

    def await_pass(self, number):
        c.wait_for(f"pass {number} has ended", lambda: self.cluster[1].metric(PASSES) >= number)
        return self.cluster[1].metric(BYTES)

    def test_the_first_pass_reads_only_the_records_from_before_the_start(self):
        broker = self.cluster[1]
        subprocess.run(["kcat", "-P", "-b", broker.address, "-t", "t"], input=b"x" * 10000, check=True, timeout=60)
        self.assertEqual(self.await_pass(1), 0)
        c.wait_for("a later pass reads them", lambda: broker.metric(BYTES) > 10000)
        broker.kill(missed=True)
        broker.start()
        self.assertGreater(self.await_pass(1), 10000)


if __name__ == "__main__":
    unittest.main()
