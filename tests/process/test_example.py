"""Runs the example under "Writing a test" in CONTRIBUTING.md."""
import re
from pathlib import Path

PAGE = Path(__file__).resolve().parents[2] / 'CONTRIBUTING.md'
exec(re.search(r'^```python\n(.*?)^```', PAGE.read_text(), re.MULTILINE | re.DOTALL)[1])  # noqa: S102
