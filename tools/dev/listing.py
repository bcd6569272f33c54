"""Lists the tests of a build directory."""
from __future__ import annotations

import json
import subprocess
import tempfile
from pathlib import Path


def labels_of_tests(build: Path) -> dict[str, set[str]]:
    """Returns the labels of each enabled test."""
    with tempfile.TemporaryDirectory() as work:  # even a listing overwrites the log in ctest's directory
        Path(work, 'CTestTestfile.cmake').write_text(f'subdirs([[{build.resolve()}]])\n')
        listing = subprocess.run(['ctest', '-C', 'all', '--show-only=json-v1'], cwd=work, capture_output=True, check=True)
    tests = {test['name']: {entry['name']: entry['value'] for entry in test['properties']}
             for test in json.loads(listing.stdout)['tests']}
    return {name: set(properties.get('LABELS', [])) for name, properties in tests.items() if not properties.get('DISABLED')}
