"""Runs subcommands and other programs."""

import contextlib
import os
import signal
import subprocess

from .settings import BINARY, PATIENCE_S


def as_arguments(words):
    return [word if isinstance(word, bytes) else str(word) for word in words]


def run_program(*words, code=None, **options):
    """Returns the CompletedProcess, with its output as text. It must exit with `code`, if that is given. `options` are for subprocess.run()."""
    no_input = {} if "input" in options else {"stdin": subprocess.DEVNULL}
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    done = subprocess.run(as_arguments(words), **{"text": True, "timeout": 4 * PATIENCE_S, **pipes, **no_input, **options})
    if code not in (None, done.returncode):
        raise AssertionError(f"{done.args} has exited with {done.returncode}, not with {code}:\n{done.stdout}{done.stderr or ''}")
    return done


def coterie(*words, started_by=(), **options):
    """Like run_program(), for `coterie WORDS`."""
    return run_program(*started_by, BINARY, *words, **options)


def kill_group(process):
    """kill -9 of a program that was started with start_new_session, and of its children."""
    if process.returncode is None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def environment_with_coterie(folder):
    """For the commands that the manual shows: `coterie` is on the path, through a link in FOLDER/bin, and COTERIE_URL is not set."""
    (folder / "bin").mkdir()
    (folder / "bin/coterie").symlink_to(BINARY)
    return {name: value for name, value in os.environ.items() if name != "COTERIE_URL"} | {"PATH": f"{folder}/bin:{os.environ['PATH']}"}
