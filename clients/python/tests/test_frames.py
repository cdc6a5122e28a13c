"""Response frames, divided into packets in every way."""

import struct

import pytest

from graft._errors import NetworkError
from graft._frames import DONE, ERROR, KEEP_ALIVE, ROWS, Frame, ResponseParser, parse_success
from graft._rows import read_column


def frame(kind: int, *values: int, body: bytes = b"") -> bytes:
    columns = b"\1\1a\0\0" if values else b""
    rest = columns + b"".join(struct.pack("<Bq", 1, value) for value in values) + body
    return struct.pack("<IB43xIII", 60 + len(rest), kind, len(values), 0, len(columns)) + rest


def parse(data: bytes, size: int) -> Frame:
    parser, packets = ResponseParser(), [data[start : start + size] for start in range(0, len(data), size)]
    while (response := parser.feed(packets.pop(0) if packets else b"")) is None:
        pass
    assert packets == []
    return response


RESULT = frame(KEEP_ALIVE) + frame(ROWS, 1, 2) + frame(KEEP_ALIVE) + frame(ROWS, 3) + frame(DONE)


def test_a_result_is_assembled_from_any_packets() -> None:
    for size in range(1, len(RESULT) + 1):
        response = parse(RESULT, size)

        assert (read_column(response), response.columns) == ([1, 2, 3], b"\1\1a\0\0")


def test_an_error_discards_the_rows_before_it() -> None:
    response = parse(frame(ROWS, 1) + frame(ERROR, body=struct.pack("<IQ", 517, 9) + "é".encode()), 7)

    assert (response.spool, response.code, response.session, response.message) == (None, 517, 9, "é")


def test_only_a_whole_success_takes_the_short_path() -> None:
    whole = frame(DONE, 1)

    assert parse_success(whole)
    assert not any(map(parse_success, [b"", whole[:-1], whole + b"\0", frame(ROWS, 1), RESULT]))


def test_a_truncated_or_invalid_response_is_a_network_error() -> None:
    truncated = [RESULT[:length] for length in range(len(RESULT))]

    for data in [*truncated, RESULT + b"\0", frame(4), frame(ERROR), bytes(60), b"<html>" * 20]:
        with pytest.raises(NetworkError):
            parse(data, 1000)
