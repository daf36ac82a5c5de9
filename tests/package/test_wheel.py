"""The Python package as its users get it: as a wheel, from a git URL, and with the installed examples."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest
import zipfile

from harness import BINARY, ClusterTest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = os.environ.get("COTERIE_BUILD")


class Installed(ClusterTest):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_outside(self, *command, **options):
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("PYTHONPATH", "GIT_"))}
        ran = subprocess.run(command, **{"cwd": self.folder, **options}, env=environment, capture_output=True, text=True, timeout=300)
        self.assertEqual(ran.returncode, 0, ran.stdout + ran.stderr)
        return ran.stdout.strip()

    def install_and_run_the_tutorial(self, requirement):
        # redis-py, pip and setuptools are the system's, so nothing is downloaded.
        self.run_outside("/usr/bin/python3", "-m", "venv", "--system-site-packages", "--without-pip", "venv")
        python = self.folder / "venv/bin/python"
        self.run_outside(python, "-m", "pip", "--isolated", "install", "--no-index", "--no-build-isolation", "--no-cache-dir", requirement)
        self.assertTrue(self.run_outside(python, "-c", "import coterie.asyncio; print(coterie.__file__)").startswith(str(self.folder / "venv")))
        example = re.search(r"```python\n(.*?)```", (ROOT / "docs/start.md").read_text(), re.DOTALL)[1]
        example, replaced = re.subn(r"redis://[\d.:]+", self.cluster(1)[1].url(), example)
        self.assertEqual(replaced, 1)
        self.assertEqual(self.run_outside(python, "-c", example), example.rpartition("# ")[2].strip())

    def test_the_wheel_is_reproducible_and_runs_the_tutorial(self):
        wheel, again = (pathlib.Path(self.run_outside(ROOT / "dist/wheel", f"{umask:o}", umask=umask)) for umask in (0o022, 0o077))
        self.assertEqual(wheel.read_bytes(), again.read_bytes())
        self.assertEqual(wheel.name, f"coterie-{self.run_outside(BINARY, '--version').split()[1]}-py3-none-any.whl")
        with zipfile.ZipFile(wheel) as packed:
            wanted = {path.relative_to(ROOT / "python").as_posix() for pattern in ("**/*.py", "py.typed", "lua/*")
                      for path in (ROOT / "python/coterie").glob(pattern)}
            self.assertEqual({name for name in packed.namelist() if name.startswith("coterie/")}, wanted)
        self.install_and_run_the_tutorial(wheel)

    def test_a_git_url_runs_the_tutorial(self):
        # A repository of its own, so that uncommitted changes count.
        clone = self.folder / "repository"
        clone.mkdir()
        self.run_outside("cp", "-a", "--parents", "pyproject.toml", "LICENSE", "docs/develop/python-client.md", "python", "coterie/client", clone, cwd=ROOT)
        for words in ["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--no-gpg-sign", "-m", "All"]:
            self.run_outside("git", *words, cwd=clone)
        self.install_and_run_the_tutorial(f"git+{clone.as_uri()}")

    @unittest.skipUnless(BUILD, "set COTERIE_BUILD to a build folder")
    def test_the_installed_examples_find_the_package(self):
        self.run_outside("cmake", "--install", BUILD, "--prefix", self.folder, "--component", "server")
        address = f"127.0.0.1:{self.cluster(1)[1].resp_port}"
        for example in "failover.py", "payment_lock.py":
            self.run_outside("/usr/bin/python3", self.folder / "share/doc/coterie/examples" / example, address)


if __name__ == "__main__":
    unittest.main()
