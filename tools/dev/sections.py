"""Reads tests/inputs.ini."""
from __future__ import annotations

import configparser
import re
import sys
from pathlib import Path
from typing import NamedTuple

DECLARED = Path(__file__).resolve().parents[2] / 'tests/inputs.ini'


class Section(NamedTuple):
    title: str
    build: str
    tests: list[str]  # regular expressions
    inputs: list[str]  # glob patterns of files and directories


def read_sections() -> list[Section]:
    parser = configparser.ConfigParser(interpolation=None)
    try:
        parser.read_string(DECLARED.read_text(encoding='utf-8-sig'), 'tests/inputs.ini')
        return [Section(title, parser.get(title, 'build', fallback='release'), parser.get(title, 'tests').split(),
                        parser.get(title, 'inputs').split()) for title in parser.sections()]
    except configparser.Error as error:
        sys.exit(f'tests/inputs.ini: {error}')


def covers(section: Section, test: str, build: str) -> bool:
    return section.build == build and any(re.fullmatch(pattern, test) for pattern in section.tests)
