"""The forms of an HTTP response that a proxy may use, divided into packets in every way."""

import pytest

from graft._errors import NetworkError
from graft._http import Reply

LENGTH = b"HTTP/1.1 200 OK\r\ncontent-LENGTH: 8\r\n\r\none\ntwo\n"
CHUNKED = b"HTTP/1.1 200\r\nTransfer-Encoding: chunked\r\n\r\n5;a=b\r\none\nt\r\n3\r\nwo\n\r\n0\r\nTrailer: x\r\n\r\n"


def read(data: bytes, size: int) -> tuple[bytes, bool]:
    packets = [data[start : start + size] for start in range(0, len(data), size)]
    reply = Reply(lambda: packets.pop(0) if packets else b"")
    body = b"".join(reply.blocks())
    assert (reply.status, packets) == (200, [])
    return body, reply.will_close


@pytest.mark.parametrize(
    ("data", "will_close"),
    [
        (LENGTH, False),
        (CHUNKED, False),
        (b"HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\n" + LENGTH, False),
        (LENGTH.replace(b"OK", b"OK\r\nConnection: Close"), True),
        (b"HTTP/1.1 200 OK\r\n\r\none\ntwo\n", True),
    ],
)
def test_a_response_is_read_to_its_end(data: bytes, will_close: bool) -> None:
    for size in range(1, len(data) + 1):
        assert read(data, size) == (b"one\ntwo\n", will_close)


def test_a_truncated_or_invalid_response_is_a_network_error() -> None:
    truncated = [data[:length] for data in (LENGTH, CHUNKED) for length in range(len(data))]
    chunks = [CHUNKED.replace(b"5;", size) for size in (b"x;", b"4;")]

    for data in [*truncated, *chunks, b"SSH-2.0\r\n", LENGTH.replace(b" 8", b" -8")]:
        with pytest.raises(NetworkError):
            read(data, 7)


@pytest.mark.parametrize("status", [204, 304])
def test_a_response_without_content_ends_at_its_headers(status: int) -> None:
    packets = [b"HTTP/1.1 %d\r\nContent-Length: 8\r\n\r\n" % status]

    assert list(Reply(packets.pop).blocks()) == []
