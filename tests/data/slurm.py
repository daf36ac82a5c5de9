"""A Slurm cluster of one node, with a configuration and a key of its own. Slurm listens on all addresses, so use it only after isolate()."""

import contextlib
import fcntl
import os
import shutil
import socket
import struct
import subprocess
import sys

from harness import free_ports, wait_until

PATH = os.environ["PATH"] + ":/usr/sbin"
CONFIGURATION = """ClusterName=test
SlurmctldHost=localhost(127.0.0.1)
SlurmctldPort={ports[0]}
SlurmdPort={ports[1]}
SlurmUser=root
AuthInfo=socket={folder}/munge.socket
StateSaveLocation={folder}/state
SlurmdSpoolDir={folder}/spool
SlurmctldPidFile={folder}/slurmctld.pid
SlurmdPidFile={folder}/slurmd.pid
MailProg=/bin/true
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
MpiDefault=none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU_Memory
DefMemPerCPU=100
SchedulerParameters=sched_interval=1
SlurmdParameters=config_overrides
MessageTimeout=60
ReturnToService=2
NodeName=localhost NodeAddr=127.0.0.1 CPUs=4 RealMemory=1000
PartitionName=test Nodes=localhost Default=YES
"""


def isolate():
    """Starts this script again in a network namespace that has only loopback, and the host name localhost. Returns whether it runs in one."""
    if os.environ.get("COTERIE_ISOLATED") != str(os.getpid()):
        if subprocess.run(["unshare", "-nu", "true"], capture_output=True).returncode != 0:
            return False
        os.execvpe("unshare", ["unshare", "-nu", sys.executable, *sys.orig_argv[1:]], {**os.environ, "COTERIE_ISOLATED": str(os.getpid())})
    socket.sethostname("localhost")
    set_flags, set_address, up = 0x8914, 0x8916, 1
    with socket.socket() as control:
        fcntl.ioctl(control, set_flags, struct.pack("16sH22x", b"lo", up))
        # Slurm's lookups (AI_ADDRCONFIG) find nothing on a machine whose only address is 127.0.0.1.
        fcntl.ioctl(control, set_address, struct.pack("16sH2x4s16x", b"lo:1", socket.AF_INET, socket.inet_aton("127.0.0.2")))
    return True


def is_installed():
    return all(shutil.which(name, path=PATH) for name in ("munged", "slurmctld", "slurmd", "srun"))


@contextlib.contextmanager
def running(folder):
    """Gives the variables with which its client programs find it."""
    folder.mkdir()
    (folder / "slurm.conf").write_text(CONFIGURATION.format(folder=folder, ports=free_ports(2)))
    (folder / "cgroup.conf").write_text("CgroupPlugin=cgroup/v1\n")  # unused; v2 would ask systemd for a scope
    (folder / "munge.key").touch(0o600)
    (folder / "munge.key").write_bytes(os.urandom(128))
    variables = {"SLURM_CONF": str(folder / "slurm.conf")}
    environment = {"PATH": PATH, **variables}
    with contextlib.ExitStack() as stack:
        log = stack.enter_context(open(folder / "log", "wb"))

        def start(*command):
            daemon = subprocess.Popen(command, env=environment, cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            stack.callback(lambda: (daemon.kill(), daemon.wait()))

        def is_idle():
            return subprocess.run(["sinfo", "-h", "-o", "%t"], env=environment, capture_output=True).stdout == b"idle\n"

        start("munged", "--foreground", "--force", *(f"--{name}-file={folder}/munge.{name}" for name in ("key", "pid", "seed")),
              f"--socket={folder}/munge.socket")
        wait_until((folder / "munge.socket").exists, "munged")
        start("slurmctld", "-D", "-c")
        start("slurmd", "-D", "-N", "localhost")
        try:
            wait_until(is_idle, "Slurm's node", patience_s=120, step_s=0.2)
        except AssertionError as error:
            raise AssertionError((folder / "log").read_text()) from error
        yield variables
