"""The same job on real Dask, Spark and Slurm gives the bytes of the local engine, although one task fails and another hangs."""

import json
import os
import pathlib
import shutil
import subprocess
import unittest

import slurm
from mapreduce_jobs import HANG, SUM, WORDS, JobTest, once, text
from harness import PATIENCE_S, wait_until

PYTHON = pathlib.Path(os.environ.get("COTERIE_ENGINES", ""), "data/bin/python").absolute()
IS_ISOLATED = __name__ == "__main__" and slurm.isolate()
needs_python = unittest.skipUnless(PYTHON.exists(), "Dask and Spark are not installed: ./dev test --tier data")


class Engines(JobTest):
    def setUp(self):
        super().setUp()
        self.write("it's in", text(300))
        self.environment["LANG"] = "C"
        del self.environment["LC_ALL"]

    def job(self, mapper="", reducer=""):
        # Python would set LC_CTYPE for its children.
        return ["--input", "it's in", "--split-size", "4K", "--reducers", 2, "--mapper", mapper + WORDS, "--reducer", reducer + SUM + "; echo $LC_CTYPE"]

    def check(self, sign, *engine):
        """`sign` is a shell condition that holds only on the engine's workers."""
        self.run_job(*self.job(), output="local")
        mapper = f"{sign} || exit 9; echo reporter:counter:a,b,1 >&2; " + once("exit 1", 0)
        summary = self.run_job(*self.job(mapper, once(HANG, 1, "reduce", "hung")), *engine, "--backup-after", "1s", output="o u t")
        self.assertEqual(self.parts("o u t"), self.parts("local"))
        self.assertEqual(summary["counters"], {"a": {"b": summary["maps"]}})
        self.assertGreaterEqual(summary["backups"], 1)
        self.assertTrue((self.folder / "happened").exists())
        self.wait_for_no_process()

    def check_killed_driver(self, *engine):
        driver = self.start(*self.job(HANG + "; "), *engine)
        self.wait_for_hanging_program()
        driver.kill()
        self.wait_for_no_process()

    @needs_python
    def test_dask_on_this_machine(self):
        self.write("queue.py", b"raise SystemExit('the wrong queue')\n")
        self.check('[ -n "$JOB_MARK" ]', "--engine", "dask", "--python", PYTHON, "--workers", 2)

    @needs_python
    def test_dask_with_a_scheduler_that_exists(self):
        script = ("import distributed, json, sys\n"
                  "cluster = distributed.LocalCluster(n_workers=2, threads_per_worker=1, processes=False, protocol='tcp://', host='127.0.0.1',"
                  " scheduler_port=0, dashboard_address='127.0.0.1:0', worker_dashboard_address='127.0.0.1:0', scheduler_kwargs={'dashboard': False},"
                  " dashboard=False, local_directory='.')\n"
                  "print(json.dumps(cluster.scheduler_address), flush=True)\n"
                  "sys.stdin.read()\n")
        with subprocess.Popen([PYTHON, "-c", script], cwd=self.folder, env={**os.environ, "ON_DASK": "1"}, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL) as cluster:
            try:
                engine = ["--engine", "dask", "--python", PYTHON, "--address", json.loads(cluster.stdout.readline()), "--env", f"JOB_MARK={self.folder}."]
                self.check('[ -n "$ON_DASK" ]', *engine)
                self.check_killed_driver(*engine)
            finally:
                cluster.kill()
        self.assertIn("the engine dask cannot be started", self.fails(69, *self.job(), *engine, "--engine-option", "distributed.comm.timeouts.connect=1s"))

    @needs_python
    @unittest.skipUnless(shutil.which("java"), "Java is not installed")
    def test_spark(self):
        engine = ["--engine", "spark", "--python", PYTHON, "--address", "local[2]", "--engine-option", "spark.driver.extraJavaOptions=-XX:TieredStopAtLevel=1"]
        self.check('[ -n "$SPARK_HOME" ]', *engine)
        self.check_killed_driver(*engine)

    @unittest.skipUnless(IS_ISOLATED and slurm.is_installed(), "needs Slurm, and the right to create a network namespace")
    def test_slurm(self):
        self.environment.update(self.enterContext(slurm.running(self.folder / "slurm")))
        self.check('[ "$SLURM_JOB_PARTITION" = test ]', "--engine", "slurm", "--engine-option=--partition=test")
        self.assertIn("invalid partition", self.fails(1, *self.job(), "--engine", "slurm", "--engine-option=--partition=none", "--attempts", 1))
        self.check_killed_driver("--engine", "slurm")
        wait_until(lambda: subprocess.check_output(["squeue", "-h"], env=self.environment) == b"", "an empty queue", PATIENCE_S, step_s=0.2)

    @unittest.skipUnless(IS_ISOLATED and slurm.is_installed(), "needs Slurm, and the right to create a network namespace")
    def test_steps_share_the_memory_of_a_slurm_allocation(self):
        self.environment.update(self.enterContext(slurm.running(self.folder / "slurm")))
        self.started_by = ["salloc", "--quiet", "--ntasks=2", "--mem=500M"]
        # Each of the first two tasks goes on only when the other has begun.
        meeting = "touch began.$mapreduce_task_partition; timeout 20 sh -c 'until [ -e began.0 -a -e began.1 ]; do sleep 0.1; done' || exit 9; "
        for name, options in ("shared", []), ("divided", ["--engine-option=--mem-per-cpu=200M"]):
            self.run_job(*self.job(meeting), "--engine", "slurm", "--workers", 2, "--attempts", 1, *options, output=name)

    def test_an_engine_that_is_not_installed(self):
        self.assertIn("see --python", self.fails(69, *self.job(), "--engine", "dask", "--python", "no-such-python"))
        self.write("bare", b'#!/bin/sh\nexec /usr/bin/python3 -S -E "$@"\n')
        (self.folder / "bare").chmod(0o755)
        self.assertIn("pip install pyspark", self.fails(69, *self.job(), "--engine", "spark", "--python", "./bare"))
        self.environment["PATH"] = str(self.folder)
        self.assertIn("install Slurm's client programs", self.fails(69, *self.job(), "--engine", "slurm"))
