"""Builds and runs the load generator workloads_load.go."""
import atexit
import contextlib
import functools
import shutil
import subprocess
import tempfile

from rig import TOP


@functools.cache
def program():
    """Returns the generator's path. The first call builds it."""
    directory = tempfile.mkdtemp(prefix='mosaic-bench-')
    atexit.register(shutil.rmtree, directory)
    path = directory + '/workloads_load'
    subprocess.run(['go', 'build', '-o', path, TOP + '/tests/bench/workloads_load.go'], cwd=TOP + '/examples/go', check=True)
    return path


@contextlib.contextmanager
def child(command, environment):
    with subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def read_line(generator):
    if not (line := generator.stdout.readline()):
        raise SystemExit('the load generator has exited')
    return line
