"""Both Ansible roles and the playbook, checked by ansible-lint."""

import unittest

import cluster as c
from host_cluster import run

TIER = "release"


class Lint(unittest.TestCase):
    def test_the_roles_pass_the_strictest_profile(self):
        run("ansible-lint", "--offline", "--strict", "--profile", "production", "roles/stepdown",
            "stepdown-cluster.yml", cwd=c.ROOT / "units/ansible")
