"""Detects other distributions that install into the directory `rocketmq`. pip lets them overwrite each other's files."""
import os
import re
import shlex
import sys

_OTHERS = re.compile(r'(rocketmq|rocketmq_client_python|rocketmq_python_client)-.+\.(?:dist|egg)-info', re.IGNORECASE)


def refuse() -> None:
    """Raises ImportError if such a distribution is installed in the same place as this one."""
    package = os.path.dirname(os.path.abspath(__file__))
    matches = map(_OTHERS.fullmatch, os.listdir(os.path.dirname(package)))
    others = ' '.join(sorted({match[1].replace('_', '-') for match in matches if match}))
    if others:
        pip = f'{shlex.quote(sys.executable or "python3")} -m pip'
        raise ImportError(f'mosaic-rocketmq cannot be installed together with {others}: they share {package}.\n'
                          f'Run: {pip} uninstall mosaic-rocketmq {others}\n'
                          'Then reinstall the one that you want, because each uninstallation deletes shared files.')
