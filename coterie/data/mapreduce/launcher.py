"""Hands the attempts of `coterie mapreduce` to Dask or Spark. The workers need no package of Coterie, only its program.

Arguments: ENGINE ADDRESS WORKERS PROGRAM RUN_FOLDER [NAME=VALUE...]. Standard input is a socket to the driver, which sends the number of each
attempt as a line. The answers are the lines `slots COUNT` and `ended ATTEMPT CODE TEXT`. When the socket closes, the launcher ends.
"""

import contextlib
import importlib.util
import os
import queue
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import traceback
from typing import Any, Callable, Optional

Ended = tuple[int, str]


def run_attempt(program: str, folder: str) -> Ended:
    """Runs on a worker. The driver stops an attempt by removing its folder."""
    with tempfile.TemporaryFile() as said:
        task = subprocess.Popen([program, "mapreduce", "task", folder], stdin=subprocess.DEVNULL, stdout=said, stderr=said)
        while True:
            with contextlib.suppress(subprocess.TimeoutExpired):
                task.wait(1)
                break
            if not os.path.exists(os.path.join(folder, "ticket")):
                task.kill()
        said.seek(0)
        return task.returncode, said.read()[-2000:].decode(errors="replace")


class Dask:
    def __init__(self, address: str, workers: int, options: dict[str, str], scratch: str) -> None:
        import dask.config
        import distributed

        dask.config.update(dask.config.config, dask.config.collect_env({"DASK_" + name.replace(".", "__"): value for name, value in options.items()}))
        self.workers = workers
        self.cluster: Any = None
        if not address:
            # The work is done by child processes, so threads are enough. Any user of the machine could send code to a port.
            distributed.comm.inproc.global_manager._ip = "127.0.0.1"  # only a label, for which Dask would look for a route to the internet
            self.cluster = distributed.LocalCluster(
                n_workers=1, threads_per_worker=workers or len(os.sched_getaffinity(0)), processes=False, protocol="inproc://",
                dashboard_address="127.0.0.1:0", worker_dashboard_address="127.0.0.1:0", scheduler_kwargs={"dashboard": False},
                dashboard=False, local_directory=scratch)
        self.client: Any = distributed.Client(address or self.cluster)

    def slots(self) -> int:
        threads = sum(self.client.nthreads().values())  # fails when the scheduler is gone
        return int(self.workers or threads)

    def run(self, program: str, folder: str) -> Ended:
        ended: Ended = self.client.submit(run_attempt, program, folder, pure=False).result()
        return ended

    def close(self) -> None:
        self.client.close()
        if self.cluster is not None:
            self.cluster.close()


class Spark:
    def __init__(self, address: str, workers: int, options: dict[str, str], scratch: str) -> None:
        import pyspark

        # Coterie retries, and starts second copies.
        settings = {"spark.task.maxFailures": "1", "spark.speculation": "false", "spark.ui.showConsoleProgress": "false"}
        if not address or address.startswith("local"):
            os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
            os.environ.setdefault("PYSPARK_PYTHON", sys.executable)
            settings.update({"spark.driver.bindAddress": "127.0.0.1", "spark.driver.host": "127.0.0.1", "spark.ui.enabled": "false",
                             "spark.local.dir": scratch})
        self.workers = workers
        conf = pyspark.SparkConf().setAll(list({**settings, **options}.items()))
        self.context: Any = pyspark.SparkContext(address or f"local[{workers or '*'}]", "coterie mapreduce", conf=conf)

    def slots(self) -> int:
        cores = self.context._jsc.sc().defaultParallelism()  # fails when Spark has stopped
        return int(self.workers or cores)

    def run(self, program: str, folder: str) -> Ended:
        ended: Ended = self.context.parallelize([folder], 1).map(lambda one: run_attempt(program, one)).collect()[0]
        return ended

    def close(self) -> None:
        self.context.stop()


class Driver:
    def __init__(self, run_folder: str) -> None:
        self.run_folder = run_folder
        self.socket = socket.socket(fileno=os.dup(0))
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        self.sending = threading.Lock()
        self.attempts: queue.Queue[Optional[str]] = queue.Queue()
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        with contextlib.suppress(OSError):
            for line in self.socket.makefile():
                self.attempts.put(line.strip())
        # The driver is done or dead. Without this file, the tasks on all machines end at once.
        with contextlib.suppress(OSError):
            os.unlink(os.path.join(self.run_folder, "alive"))
        self.attempts.put(None)
        threading.Event().wait(10)  # for the engine to close
        end_group()

    def send(self, line: str) -> None:
        with self.sending, contextlib.suppress(OSError):
            self.socket.sendall(line.replace("\n", "\r").encode(errors="replace") + b"\n")

    def attempt(self, number: str, run: Callable[[str, str], Ended], program: str) -> None:
        try:
            code, said = run(program, os.path.join(self.run_folder, "attempts", number))
        except BaseException as error:  # a cancelled future is no Exception
            # Spark adds a long trace of Java to the error.
            code, said = 1, "\n".join(line for line in f"{type(error).__name__}: {error}".splitlines() if line and not line.startswith("\t"))
        self.send(f"ended {number} {code} {said[-2000:]}")


def end_group() -> None:
    """With this process and Spark's Java."""
    os.killpg(os.getpid(), signal.SIGKILL)


def serve(name: str, address: str, workers: str, program: str, run_folder: str, *options: str) -> None:
    driver = Driver(run_folder)
    module, package = ("distributed", "'dask[distributed]'") if name == "dask" else ("pyspark", "pyspark")
    if importlib.util.find_spec(module) is None:
        print(f"{sys.executable} has no module {module}: install it with pip install {package}, or name another Python with --python", file=sys.stderr)
        return
    settings = {option.partition("=")[0]: option.partition("=")[2] for option in options}
    engine: Any = (Dask if name == "dask" else Spark)(address, int(workers), settings, os.path.join(run_folder, "engine"))
    while True:
        driver.send(f"slots {max(engine.slots(), 1)}")  # workers come and go
        with contextlib.suppress(queue.Empty):
            while (number := driver.attempts.get(timeout=1)) is not None:
                threading.Thread(target=driver.attempt, args=(number, engine.run, program), daemon=True).start()
            break
    engine.close()


if __name__ == "__main__":
    try:
        serve(*sys.argv[1:])
    except BaseException as failure:
        print(*traceback.format_exception_only(type(failure), failure), end="", file=sys.stderr)
    finally:
        end_group()
