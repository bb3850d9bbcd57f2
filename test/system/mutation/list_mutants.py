"""Prints the mutations that mutmut generates for the given files, as text replacements in JSON."""

import itertools
import json
import sys
from collections.abc import Iterator
from pathlib import Path

from libcst.metadata import MetadataWrapper, WhitespaceInclusivePositionProvider
from mutmut.mutation.file_mutation import create_mutations


def mutations_of(file: str) -> Iterator[dict[str, object]]:
    # mutmut skips properties, which its own runner cannot patch. A comment of the same length keeps all positions.
    source = Path(file).read_text("ascii").replace("@property", "#property")
    module, mutations, *_ = create_mutations(file, source)
    ranges = MetadataWrapper(module, unsafe_skip_copy=True).resolve(WhitespaceInclusivePositionProvider)
    line_offsets = [0, *itertools.accumulate(map(len, source.splitlines(keepends=True)))]
    for mutation in mutations:
        span, replacement = ranges[mutation.original_node], module.code_for_node(mutation.mutated_node)
        start, end = (line_offsets[position.line - 1] + position.column for position in (span.start, span.end))
        change = " ".join(f"{source[start:end]} -> {replacement}".split())
        edit = {"from": start, "to": end, "replacement": replacement}
        yield {"file": file, "line": span.start.line, "change": change, **edit}


json.dump([mutation for file in sys.argv[1:] for mutation in mutations_of(file)], sys.stdout)
