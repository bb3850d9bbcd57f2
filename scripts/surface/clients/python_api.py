"""Prints the public API of the Python package on the import path, one fact per line."""

import ast
import dataclasses
import enum
import importlib
import inspect
import textwrap
import typing
from collections.abc import Callable, Iterator

MODULES = ("holdfast", "holdfast.testing")
PROTOCOLS = {"__call__", "__enter__", "__exit__", "__aenter__", "__aexit__"}
CREATED_ONLY_BY_CLIENTS = {"Lock", "AsyncLock"}


def function_facts(path: str, function: Callable[..., object]) -> Iterator[str]:
    yield f"{path}: {'async ' if inspect.iscoroutinefunction(function) else ''}function"
    parameters = [p for p in inspect.signature(function).parameters.values() if p.name != "self" and p.name[0] != "_"]
    for position, parameter in enumerate(parameters):
        name, kind = parameter.name, parameter.kind
        if kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            yield f"{path}() argument {position}"
        if kind in (parameter.KEYWORD_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            yield f"{path}() keyword {name}"
        if kind is parameter.POSITIONAL_OR_KEYWORD:
            yield f"{path}() argument {position}: {name}"
        if kind is parameter.VAR_KEYWORD:
            yield from (f"{path}() keywords of {keys.__name__}" for keys in typing.get_args(parameter.annotation))
        if parameter.default is not parameter.empty:
            yield f"{path}() default {name}: {parameter.default!r}"


def declared_attributes(cls: type) -> Iterator[str]:
    """Yields the annotated names of a class, and the attributes that its methods assign."""
    yield from inspect.get_annotations(cls)
    for node in ast.walk(ast.parse(textwrap.dedent(inspect.getsource(cls)))):
        match node:
            case ast.Attribute(value=ast.Name(id="self"), ctx=ast.Store()):
                yield node.attr


def class_facts(path: str, cls: type) -> Iterator[str]:
    for base in cls.__mro__[1:]:
        if issubclass(base, BaseException):
            yield f"{path}: subclass of {base.__name__}"
    if dataclasses.is_dataclass(cls):
        yield f"{path}: dataclass"
    own = [base for base in cls.__mro__ if base.__module__.startswith("holdfast")]
    for name in {name for base in own for name in (*vars(base), *declared_attributes(base))}:
        member = getattr(cls, name, None)
        if name in PROTOCOLS:
            yield f"{path}.{name}"
        elif name.startswith("_") and (name != "__init__" or cls.__name__ in CREATED_ONLY_BY_CLIENTS):
            continue
        elif isinstance(member, enum.Enum):
            yield f"{path}.{name}: {member.value!r}"
        elif callable(member):
            yield from function_facts(f"{path}.{name}", member)
        else:
            yield f"{path}.{name}: attribute"


def facts(path: str, value: object) -> Iterator[str]:
    yield path
    if inspect.isclass(value):
        yield from class_facts(path, value)
    elif inspect.isfunction(value):
        yield from function_facts(path, value)


for module in map(importlib.import_module, MODULES):
    for exported in module.__all__:
        print(*facts(f"{module.__name__}.{exported}", getattr(module, exported)), sep="\n")
