"""Fills a cache that a test would otherwise fill while other tests are running: prepare.py release|schemas"""

import sys

import release
import test_manifests
from results import SKIP_STATUS

match sys.argv[1:]:
    case ["release"]:
        try:
            release.build(release.LAST)
        except release.NoHistoryError as error:
            print(error)
            sys.exit(SKIP_STATUS)
    case ["schemas"]:
        if not test_manifests.fetch_schemas():
            sys.exit(f"cannot download {test_manifests.SCHEMAS}: check that pip can reach its package index")
    case _:
        sys.exit(__doc__)
