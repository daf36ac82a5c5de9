"""Runs the unpacked image as a container runtime would, without one: as process 1, with the image's user, in its read-only root, and with
a network namespace, a host name and an /etc/hosts of its own. It applies no resource limits and no seccomp profile.

The test program first moves into namespaces of its own, so that its network reaches nothing else and everything ends with it.
"""

import contextlib
import itertools
import json
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/e2e"))
from harness import BINARY, PATIENCE_S  # noqa: E402

BUILD = pathlib.Path(BINARY).resolve().parent
GATEWAY = "10.77.0.1"  # the test program itself, as containers see it
_numbers = itertools.count(2)


def run(*words, **options):
    """Returns the output of a command that must succeed."""
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=300, **options)
    if done.returncode != 0:
        raise AssertionError(f"{words} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def skip_program(reason):
    print(f"skipped: {reason}")
    sys.exit(77)


def enter_own_namespaces():
    """Starts this program anew in them, and returns only there."""
    if "COTERIE_OWN_NAMESPACE" not in os.environ:
        apart = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        for tool in ("unshare", "ip", "umoci", "skopeo"):
            if not shutil.which(tool):
                skip_program(f"{tool} is not installed")
        if os.geteuid() != 0 or subprocess.run([*apart, "ip", "link", "add", "probe", "type", "veth"], capture_output=True).returncode != 0:
            skip_program("this test must be root, and be allowed to create network namespaces")
        os.execvpe("unshare", [*apart, sys.executable, *sys.argv], {**os.environ, "COTERIE_OWN_NAMESPACE": "1"})
    run("mount", "-t", "tmpfs", "run", "/run")  # for the names of network namespaces
    run("ip", "-batch", "-", input=f"link set lo up\nlink add hub type bridge\naddr add {GATEWAY}/24 dev hub\nlink set hub up\n")


class Image:
    """What dist/image makes, unpacked by umoci. COTERIE_IMAGE names an archive that exists already."""

    def __init__(self, folder, flags=()):
        self.archive = (not flags and os.environ.get("COTERIE_IMAGE")) or run(SOURCE / "dist/image", *flags, BUILD, folder).strip()
        (folder / "layout").mkdir()
        run("tar", "-xf", self.archive, "-C", folder / "layout")
        tag = run("umoci", "list", "--layout", folder / "layout").strip()
        run("umoci", "unpack", "--image", f"{folder}/layout:{tag}", folder / "bundle")
        self.root = folder / "bundle/rootfs"
        self.config = json.loads(run("skopeo", "inspect", "--config", f"oci:{folder}/layout:{tag}"))["config"]
        self.name = json.loads((folder / "layout/manifest.json").read_text())[0]["RepoTags"][0]
        self.user, self.group = map(int, self.config["User"].split(":"))


class Host:
    """A network namespace, with an address that no other has had."""

    def __init__(self, name):
        number = next(_numbers)
        namespace = f"host{number}"
        self.name, self.network, self.address = name, f"/run/netns/{namespace}", f"10.77.0.{number}"
        run("ip", "-batch", "-", input=f"netns add {namespace}\nlink add {namespace} type veth peer name eth0 netns {namespace}\n"
                                       f"link set {namespace} master hub up\n")
        run("ip", "-netns", namespace, "-batch", "-", input=f"link set lo up\naddr add {self.address}/24 dev eth0\nlink set eth0 up\n")


class Container:
    def __init__(self, site, host, command, environment, mounts):
        """`mounts`: (file or folder, its path in the container, whether it is writable)."""
        image, self.host = site.image, host
        self.log = site.folder / f"{host.name}.{len(site.containers)}.log"
        steps = [["hostname", host.name], ["mount", "--bind", image.root, image.root], ["mount", "-t", "proc", "proc", image.root / "proc"]]
        for source, target, writable in [(site.hosts_file, "/etc/hosts", False), ("/dev/null", "/dev/null", True), *mounts]:
            place = image.root / target.lstrip("/")
            if not place.exists():
                place.parent.mkdir(parents=True, exist_ok=True)
                place.mkdir() if os.path.isdir(source) else place.touch()
            steps.append(["mount", "--bind", "-o", "rw" if writable else "ro", source, place])
        steps.append(["mount", "-o", "remount,bind,ro", image.root])
        steps.append(["exec", "env", "-i", *image.config["Env"], *(f"{name}={value}" for name, value in environment.items()), shutil.which("unshare"),
                      f"--root={image.root}", f"--wd={image.config['WorkingDir']}", f"--setuid={image.user}", f"--setgid={image.group}", *command])
        script = " && ".join(shlex.join(map(str, step)) for step in steps)
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                ["nsenter", f"--net={host.network}", "unshare", "--uts", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", script],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def execute(self, *command):
        """As `docker exec`. Returns the exit code and the output."""
        first = run("pgrep", "--parent", self.process.pid).strip()
        owner = os.stat(f"/proc/{first}")
        done = subprocess.run([shutil.which("nsenter"), f"--target={first}", "--net", "--pid", "--root", "--wd", f"--setuid={owner.st_uid}",
                               f"--setgid={owner.st_gid}", *command], env={}, capture_output=True, text=True, timeout=4 * PATIENCE_S)
        return done.returncode, done.stdout + done.stderr

    def running(self):
        return self.process.poll() is None

    def output(self):
        return self.log.read_text(errors="replace")

    def wait(self):
        return self.process.wait(timeout=4 * PATIENCE_S)

    def stop(self, how=signal.SIGTERM):
        """Returns the exit code. `unshare` ignores SIGTERM, and passes on the code of its child."""
        if self.running():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, how)
        return self.wait()


class Site:
    """The containers of one test, with their names and volumes."""

    def __init__(self, image, folder):
        self.image, self.folder, self.containers = image, folder, []
        self.hosts_file = folder / "hosts"
        self.hosts_file.touch()
        self.publish({})

    def publish(self, addresses):
        """These names now have these addresses. The file is mounted, so it is overwritten in place."""
        lines = "".join(f"{address} {name}\n" for name, address in {"localhost": "127.0.0.1", **addresses}.items())
        with open(self.hosts_file, "r+") as file:
            file.write(lines.ljust(4000, "\n"))

    def image_volume(self, name, target):
        """As Docker makes one: with the owner and the mode of the image's folder."""
        volume = self.folder / f"volume-{name}"
        if not volume.exists():
            run("cp", "-a", self.image.root / target.lstrip("/"), volume)
        return volume

    def start(self, host, arguments=None, environment=None, mounts=(), entrypoint=None):
        config = self.image.config
        command = [*(config["Entrypoint"] if entrypoint is None else entrypoint), *(config["Cmd"] if arguments is None else arguments)]
        self.containers.append(Container(self, host, command, environment or {}, mounts))
        return self.containers[-1]


class ImageTest(unittest.TestCase):
    """Gives tests `self.image` and `self.site`, and shows the containers' output when one fails."""

    image = None
    image_flags = ()  # the same for all tests of a file

    @classmethod
    def setUpClass(cls):
        if ImageTest.image is None:
            os.umask(0o022)
            folder = tempfile.mkdtemp(prefix="coterie-image-")
            unittest.addModuleCleanup(shutil.rmtree, folder)
            ImageTest.image = Image(pathlib.Path(folder), cls.image_flags)

    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="coterie-site-"))
        self.site = Site(self.image, self.folder)
        self.addCleanup(self._close)

    def _close(self):
        result = self._outcome.result
        failed = any(test is self for test, _ in [*result.failures, *result.errors])
        for container in self.site.containers:
            container.stop(signal.SIGKILL)
            if failed:
                sys.stderr.write(f"--- {container.log.name}\n{container.output()[-1500:]}\n")
        shutil.rmtree(self.folder)

    def assert_succeeds(self, container):
        self.assertEqual(container.wait(), 0, container.output())
        return container.output()
