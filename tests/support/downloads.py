"""Where the set-up scripts put what they download."""

import functools
import subprocess
import sysconfig
from pathlib import Path

from cluster import SUPPORT


@functools.cache
def directory_from(*command):
    """Runs a script that downloads what is missing and prints its directory."""
    return Path(subprocess.check_output(command, text=True).strip())


def kafka_jars(*option):
    return directory_from(SUPPORT / "fetch_kafka", *option)


def librdkafka():
    """The library that confluent-kafka's wheel contains."""
    (library,) = Path(sysconfig.get_path("platlib")).glob("confluent_kafka.libs/librdkafka-*")
    return library
