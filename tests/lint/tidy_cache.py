"""Keeps the results of clang-tidy and shellcheck, as ccache keeps objects, so that unchanged files are not analyzed again."""
import contextlib
import functools
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

MAX_UNUSED_S = 30 * 24 * 3600


@functools.cache
def digest(path):
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


def included_files(entry):
    """Returns the files that a command of the compilation database reads, or None if it cannot find one."""
    words = shlex.split(entry['command'])
    if '-o' in words:
        del words[words.index('-o'):words.index('-o') + 2]
    rule = subprocess.run([*words, '-M'], cwd=entry['directory'], capture_output=True, text=True, check=False)
    names = [name for name in re.findall(r'(?:\\ |[^\s\\])+', rule.stdout) if not name.endswith(':')]
    paths = [os.path.join(entry['directory'], name.replace('\\ ', ' ')) for name in names]
    return paths if rule.returncode == 0 and paths and all(map(os.path.exists, paths)) else None


class TidyCache:
    """The key covers the program, its options and settings, the compile command and every included file.

    It omits the path of the clone, so that all clones share the results.
    """

    def __init__(self, directory, root, database):
        self.directory, self.root, self.database = directory, str(root), database
        self.began = time.time()
        directory.mkdir(parents=True, exist_ok=True)
        for path in directory.iterdir():
            with contextlib.suppress(FileNotFoundError):  # another clone has removed it
                if path.stat().st_mtime < time.time() - MAX_UNUSED_S:
                    path.unlink()

    def encode(self, value):
        return json.dumps(value).replace(self.database, '@DATABASE@').replace(self.root, '@ROOT@')

    def decode(self, text):
        return json.loads(text.replace('@DATABASE@', self.database).replace('@ROOT@', self.root))

    def path_of(self, key, suffix='json'):
        return self.directory / f'{hashlib.sha256(self.encode(key).encode()).hexdigest()}.{suffix}'

    def load(self, path):
        try:
            os.utime(path)
            return self.decode(path.read_text())
        except (OSError, ValueError):
            return None

    def save(self, path, value):
        with tempfile.NamedTemporaryFile('w', dir=self.directory, delete=False) as file:
            file.write(self.encode(value))
        os.replace(file.name, path)

    def result_path(self, command, entry, files):
        return self.path_of([command, entry, [(name, digest(name)) for name in [*files, shutil.which(command[0])]]])

    def run(self, command, entry, files, execute):
        """Returns the result of execute(command), which reads only `files`."""
        path = self.result_path(command, entry, files)
        if saved := self.load(path):
            return subprocess.CompletedProcess(command, *saved)
        result = execute(command)
        was_edited = any(os.path.getctime(name) > self.began for name in files)  # so the key may be outdated
        if result.returncode in (0, 1) and not was_edited:  # other statuses mean a crash or a kill
            self.save(path, [result.returncode, result.stdout, result.stderr])
        return result

    def run_tidy(self, command, entry, execute):
        """Like run(), for the file of a database entry. Calls the preprocessor only if an included file has changed."""
        settings = [str(parent / '.clang-tidy') for parent in Path(entry['file']).parents]
        settings = list(filter(os.path.exists, settings))
        list_path = self.path_of(entry, 'files')
        files = self.load(list_path)
        if not (files and all(map(os.path.exists, files)) and self.result_path(command, entry, files + settings).exists()):
            files = included_files(entry)
            if files is None:
                return execute(command)
            self.save(list_path, files)
        return self.run(command, entry, files + settings, execute)
