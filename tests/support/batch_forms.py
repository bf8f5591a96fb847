"""Three records in the forms that each codec allows or nearly allows, by the error code that Kafka 4.4 returns.

tests/kafka/test_differential.py checks the codes against Kafka. Run as a program, this writes the input of
tests/unit/log/test_batch_forms.c.
"""

import ctypes
import struct
import sys
import zlib
from typing import NamedTuple

import kafka_wire as k

PARTS = [k.record(b"value", b"key", i) for i in range(3)]
PLAIN = b"".join(PARTS)
LARGE = b"".join(k.record(bytes(22000), b"key", i) for i in range(3))
PADDING = bytes(32)
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
OK, UNKNOWN, CORRUPT, INVALID = 0, -1, 2, 87


class Result(NamedTuple):
    kafka: int
    stepdown: int
    stored: bool  # this release or format version 6 accepts the form, so logs may hold it


def le32(n):
    return struct.pack("<I", n)


def xxh32(data):
    return le32(ctypes.CDLL("libxxhash.so.0").XXH32(data, ctypes.c_size_t(len(data)), 0) & 0xffffffff)


def flip(data, at):
    changed = bytearray(data)
    changed[at] ^= 1
    return bytes(changed)


def gzip(data=PLAIN, flags=0, fields=b""):
    head = b"\x1f\x8b\x08" + bytes([flags]) + bytes(6) + fields
    if flags & 2:
        head += le32(zlib.crc32(head))[:2]
    return head + zlib.compress(data)[2:-4] + le32(zlib.crc32(data)) + le32(len(data))


def snappy(data=PLAIN):
    """One literal of at most 60 bytes."""
    return bytes([len(data), (len(data) - 1) << 2]) + data if data else b"\0"


def xerial(*chunks, version=1, compatible=1):
    return b"\x82SNAPPY\0" + k.i32(version) + k.i32(compatible) + b"".join(k.i32(len(c)) + c for c in chunks)


def lz4(*blocks, flags=0x60, size=0x40, fields=b"", raw=True):
    head = bytes([flags, size]) + fields
    body = b"".join(le32(len(b) | raw << 31) + b + (xxh32(b) if flags & 0x10 else b"") for b in blocks)
    return le32(0x184d2204) + head + xxh32(head)[1:2] + body + le32(0)


def lz4_literal(data):
    return bytes([0xf0, len(data) - 15]) + data


def zstd(data=PLAIN, head=b"\0\0"):
    """One raw block. @head: the flags, the window, and what the flags announce."""
    return le32(0xfd2fb528) + head + le32(len(data) << 3 | 1)[:3] + data


def zstd_with_checksum():
    xxh64 = ctypes.CDLL("libxxhash.so.0").XXH64
    return zstd(head=b"\4\0") + le32(xxh64(PLAIN, ctypes.c_size_t(len(PLAIN)), ctypes.c_uint64(0)) & 0xffffffff)


def skippable(size=4):
    return le32(0x184d2a50) + le32(size) + bytes(size)


def with_headers(headers):
    return PARTS[0] + PARTS[1] + k.record(b"value", b"key", 2, headers=headers)


LAST_FRAME = zstd(LARGE[40000:], b"\0\x40")
# docs/compatibility.md gives the reasons where the two codes differ.
FORMS = {
    Result(kafka=OK, stepdown=OK, stored=True): {
        "none-plain": PLAIN,
        "none-header-key-not-utf-8": with_headers(b"\2\2\xff\1"),
        "none-long-varint": with_headers(b"\x80\0"),
        "gzip-plain": gzip(),
        "gzip-members": b"".join(map(gzip, PARTS)),
        "gzip-record-across-members": gzip(PLAIN[:20]) + gzip(PLAIN[20:]),
        "gzip-empty-members": gzip(b"") + gzip() + gzip(b""),
        "gzip-optional-fields": gzip(flags=0x1f, fields=b"\2\0xxname\0comment\0"),
        "gzip-reserved-flag": gzip(flags=0x20),
        "gzip-padded": gzip() + PADDING,
        "gzip-then-half-a-header": gzip() + gzip()[:5],
        "gzip-then-a-wrong-header": gzip() + flip(gzip(flags=2), 10),
        "snappy-plain": snappy(),
        "snappy-chunks": xerial(*map(snappy, PARTS)),
        "snappy-empty-first-block": xerial(snappy(b""), snappy()),
        "snappy-empty-middle-block": xerial(snappy(PLAIN[:20]), snappy(b""), snappy(PLAIN[20:])),
        "snappy-empty-last-block": xerial(snappy(), snappy(b"")),
        "snappy-streams": b"".join(xerial(snappy(part)) for part in PARTS),
        "snappy-version-0": xerial(snappy(), version=0),
        "snappy-version-negative": xerial(snappy(), version=-1),
        "snappy-version-little-endian": xerial(snappy(), version=1 << 24, compatible=1 << 24),
        "snappy-compatible-0": xerial(snappy(), compatible=0),
        "snappy-then-three-bytes": xerial(snappy()) + b"abc",
        "snappy-then-a-header": xerial(snappy()) + xerial(),
        "snappy-then-a-wrong-header": xerial(snappy()) + flip(xerial(), 5),
        "snappy-1000-headers": xerial() * 1000 + xerial(snappy()),
        "lz4-plain": lz4(lz4_literal(PLAIN), raw=False),
        "lz4-raw-blocks": lz4(*PARTS),
        "lz4-block-checksums": lz4(*PARTS, flags=0x70),
        "lz4-checksum": lz4(PLAIN, flags=0x64) + xxh32(PLAIN),
        "lz4-wrong-checksum": lz4(PLAIN, flags=0x64) + bytes(4),
        "lz4-size": lz4(PLAIN, flags=0x68, fields=struct.pack("<Q", len(PLAIN))),
        "lz4-wrong-size": lz4(PLAIN, flags=0x68, fields=struct.pack("<Q", 7)),
        "lz4-blocks-of-4-mib": lz4(LARGE, size=0x70),
        "lz4-empty-last-raw-block": lz4(PLAIN, b""),
        "lz4-raw-end-mark": lz4(PLAIN, b"")[:-4],
        "lz4-empty-last-block": lz4(lz4_literal(PLAIN), b"\0", raw=False),
        "lz4-skippable-last": lz4(PLAIN) + skippable(),
        "lz4-padded": lz4(PLAIN) + PADDING,
        "lz4-twice": lz4(PLAIN) * 2,
        "lz4-empty-block-as-end-mark": lz4(lz4_literal(PLAIN), b"\0", raw=False)[:-4],
        "lz4-records-after-an-empty-block": lz4(lz4_literal(PLAIN), b"\0", lz4_literal(PLAIN), raw=False),
        "lz4-records-after-a-raw-end-mark": lz4(PLAIN, b"", PLAIN),
        "zstd-plain": zstd(),
        "zstd-frames": b"".join(map(zstd, PARTS)),
        "zstd-record-across-frames": zstd(PLAIN[:20]) + zstd(PLAIN[20:]),
        "zstd-empty-frames": zstd(b"") + zstd(PLAIN[:20]) + zstd(b"") + zstd(PLAIN[20:]) + zstd(b""),
        "zstd-skippable-first": skippable() + zstd(),
        "zstd-skippable-last": zstd() + skippable(),
        "zstd-checksum": zstd_with_checksum(),
        "zstd-size": zstd(head=bytes([0x20, len(PLAIN)])),
        "zstd-dictionary-0": zstd(head=b"\1\0\0"),
        "zstd-unused-flag": zstd(head=b"\x10\0"),
        "zstd-window-of-128-mib": zstd(head=b"\0\x88"),
        "zstd-small-in-a-window-of-256-mib": zstd(head=b"\x80\x90" + le32(len(PLAIN))),
    },
    Result(kafka=UNKNOWN, stepdown=CORRUPT, stored=True): {
        "gzip-then-a-damaged-member": gzip() + flip(gzip(b""), -8),
        "gzip-then-a-header-at-8-kib": gzip() + gzip(b"", 8, b"x" * (8176 - len(gzip())) + b"\0") + gzip()[:10],
        "zstd-legacy": le32(0xfd2fb527) + bytes([0, 0, 0x40, 0, len(PLAIN)]) + PLAIN + b"\xc0\0\0",
        "zstd-padded": zstd() + PADDING,
        "zstd-then-one-byte": zstd() + b"x",
        "zstd-then-half-a-header-at-128-kib": zstd() + skippable(131065 - len(zstd())) + zstd()[:5],
    },
    Result(kafka=UNKNOWN, stepdown=INVALID, stored=True): {
        "lz4-linked": lz4(*PARTS, flags=0x40),
        "lz4-linked-one-block": lz4(PLAIN, flags=0x40),
        "lz4-dictionary": lz4(PLAIN, flags=0x61, fields=le32(7)),
    },
    Result(kafka=INVALID, stepdown=INVALID, stored=True): {
        "gzip-then-a-reserved-flag": gzip() + gzip(flags=0x20),
        "gzip-twice": gzip() * 2,
        "lz4-empty-raw-block": lz4(PLAIN[:20], b"", PLAIN[20:]),
        "lz4-empty-first-block": lz4(b"\0", lz4_literal(PLAIN), raw=False),
        "zstd-twice": zstd() * 2,
    },
    Result(kafka=UNKNOWN, stepdown=CORRUPT, stored=False): {
        "gzip-wrong-header-checksum": flip(gzip(flags=2), 10),
        "gzip-wrong-checksum": flip(gzip(), -8),
        "gzip-wrong-size": flip(gzip(), -4),
        "gzip-wrong-method": flip(gzip(), 2),
        "gzip-no-trailer": gzip()[:-8],
        "gzip-zlib": zlib.compress(PLAIN),
        "gzip-empty": b"",
        "snappy-padded": snappy() + PADDING,
        "snappy-blocks": b"".join(map(snappy, PARTS)),
        "snappy-truncated": snappy()[:-1],
        "snappy-empty": b"",
        "snappy-stream-format": b"\xff\6\0\0sNaPpY\1" + le32(len(PLAIN) + 4)[:3] + bytes(4) + PLAIN,
        "snappy-then-an-empty-chunk": xerial(snappy(), b""),
        "snappy-then-a-negative-length": xerial(snappy()) + k.i32(-1),
        "snappy-then-half-a-chunk": xerial(snappy(), snappy())[:-5],
        "snappy-then-half-a-header": xerial(snappy()) + xerial()[:10],
        "snappy-then-version-0": xerial(snappy()) + xerial(version=0),
        "snappy-60000-headers": xerial() * 60000 + xerial(snappy()),
        "lz4-wrong-block-checksum": flip(lz4(PLAIN, flags=0x70), -5),
        "lz4-missing-checksum": lz4(PLAIN, flags=0x64),
        "lz4-wrong-header-checksum": flip(lz4(PLAIN), 6),
        "lz4-reserved-flag": lz4(PLAIN, flags=0x62),
        "lz4-version-2": lz4(PLAIN, flags=0xa0),
        "lz4-blocks-of-16-kib": lz4(PLAIN, size=0x30),
        "lz4-reserved-size-bit": lz4(PLAIN, size=0x41),
        "lz4-oversized-block": lz4(LARGE),
        "lz4-no-end-mark": lz4(PLAIN)[:-4],
        "lz4-skippable-first": skippable() + lz4(PLAIN),
        "lz4-legacy": le32(0x184c2102) + le32(len(PLAIN) + 2) + lz4_literal(PLAIN),
        "lz4-empty": b"",
        "zstd-wrong-checksum": flip(zstd_with_checksum(), -1),
        "zstd-missing-checksum": zstd_with_checksum()[:-4],
        "zstd-wrong-size": zstd(head=bytes([0x20, len(PLAIN) + 1])),
        "zstd-dictionary": zstd(head=b"\1\0\7"),
        "zstd-reserved-flag": zstd(head=b"\x08\0"),
        "zstd-window-of-256-mib": zstd(head=b"\0\x90"),
        "zstd-large-in-a-window-of-256-mib": zstd(LARGE[:40000], b"\x80\x90" + le32(40000)) + LAST_FRAME,
        "zstd-oversized-block": zstd(LARGE),
        "zstd-no-last-block": flip(zstd(), 6),
        "zstd-oversized-block-with-size": zstd(LARGE[:40000], b"\x80\0" + le32(40000)) + LAST_FRAME,
    },
    Result(kafka=UNKNOWN, stepdown=INVALID, stored=False): {
        "gzip-offsets-zero": gzip(PARTS[0] * 3),
    },
    Result(kafka=INVALID, stepdown=CORRUPT, stored=False): {
        "snappy-wrong-second-header": xerial() + flip(xerial(snappy()), 5),
        "zstd-empty": b"",
    },
    Result(kafka=INVALID, stepdown=INVALID, stored=False): {
        "none-padded": PLAIN + PADDING,
        "none-truncated": PLAIN[:-1],
        "none-null-header-key": with_headers(b"\2\1\1"),
        "none-negative-header-count": with_headers(b"\1"),
        "none-padded-record": with_headers(b"\0\0"),
        "gzip-padding-between-members": gzip(PLAIN[:20]) + PADDING + gzip(PLAIN[20:]),
        "gzip-padded-records": gzip(PLAIN + PADDING),
        "gzip-null-header-key": gzip(with_headers(b"\2\1\1")),
        "gzip-padded-record": gzip(with_headers(b"\0\0")),
        "snappy-twice": xerial(snappy()) * 2,
        "lz4-frames": b"".join(map(lz4, PARTS)),
    },
    Result(kafka=OK, stepdown=CORRUPT, stored=True): {
        "gzip-then-a-header": gzip() + gzip()[:10],
        "zstd-then-half-a-header": zstd() + zstd()[:5],
    },
    Result(kafka=OK, stepdown=INVALID, stored=True): {
        "lz4-empty-middle-block": lz4(lz4_literal(PLAIN[:20]), b"\0", lz4_literal(PLAIN[20:]), raw=False),
    },
    Result(kafka=OK, stepdown=CORRUPT, stored=False): {
        "snappy-wrong-middle-header": xerial(snappy(PLAIN[:20])) + flip(xerial(snappy(PLAIN[20:])), 5),
    },
    Result(kafka=OK, stepdown=INVALID, stored=False): {
        "none-offsets-zero": PARTS[0] * 3,
        "none-value-length-minus-2": with_headers(b"\2\0\3"),
    },
}


def batches():
    for result, forms in FORMS.items():
        for name, records in forms.items():
            yield name, result, k.batch(records=records, n=3, attributes=CODECS.index(name.partition("-")[0]))


def main():
    for name, result, batch in batches():
        sys.stdout.buffer.write(struct.pack(">64sb?", name.encode(), result.stepdown, result.stored) + batch)


if __name__ == "__main__":
    main()
