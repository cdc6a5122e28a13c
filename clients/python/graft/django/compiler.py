"""Compiles calls of the functions that Django defines in Python to calls of the server's functions."""

from typing import Any

from django.db.models import Func
from django.db.models.functions import Random
from django.db.models.sql import compiler

_PREFIXED = """
    BITXOR BIT_AND BIT_OR BIT_XOR LPAD MD5 REPEAT REVERSE RPAD SHA1 SHA224 SHA256 SHA384 SHA512
    STDDEV_POP STDDEV_SAMP VAR_POP VAR_SAMP
""".split()

# The keyword arguments of Func that replace each function.
_REPLACEMENTS = {name: {"function": f"graft_{name.lower()}"} for name in _PREFIXED} | {
    "ANY_VALUE": {"function": "min"},
    "COT": {"template": "(1 / tan(%(expressions)s))"},
    # Like random.random(), uses 53 bits for a number in [0, 1).
    "RAND": {"template": f"((random() & {2**53 - 1}) / {2**53}.0)"},
    "UUIDV4": {"template": "replace(uuid4(), '-', '')"},
    "UUIDV7": {"template": "replace(uuid7(), '-', '')"},
}


class SQLCompiler(compiler.SQLCompiler):
    def compile(self, node: Any) -> Any:
        if isinstance(node, Func):
            name = "RAND" if isinstance(node, Random) else node.extra.get("function", node.function)
            if replacement := _REPLACEMENTS.get(str(name).upper()):
                node = node.copy()
                node.extra.update(replacement)
        return super().compile(node)


class SQLInsertCompiler(compiler.SQLInsertCompiler, SQLCompiler):
    pass


class SQLDeleteCompiler(compiler.SQLDeleteCompiler, SQLCompiler):
    pass


class SQLUpdateCompiler(compiler.SQLUpdateCompiler, SQLCompiler):
    pass


class SQLAggregateCompiler(compiler.SQLAggregateCompiler, SQLCompiler):
    pass
