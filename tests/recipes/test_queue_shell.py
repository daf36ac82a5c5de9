"""`coterie queue`, also together with the Python classes."""

import json
import signal
import subprocess

from base import RecipeTest, coterie, harness

ODD = "a b'\"{x}$(y)\n\\ –x"


class QueueShell(RecipeTest):
    def setUp(self):
        self.queue_name = self.name() + ODD
        self.queue = coterie.Queue(self.client(), self.queue_name)
        self.queue.configure(attempts=2, backoff=0)

    def start(self, verb, *words):
        dashes = words.index("--") if "--" in words else len(words)
        return self.spawn(harness.BINARY, "queue", verb, self.queue_name, *words[:dashes], "--url", self.node.url(), *words[dashes:], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          env={"PATH": "/usr/bin:/bin", "TMPDIR": str(self.folder), "FOLDER": str(self.folder)})

    def ends(self, process, code=0, data=None):
        output, self.errors = process.communicate(data, timeout=harness.PATIENCE_S)
        self.assertEqual(process.returncode, code, self.errors)
        return output

    def shell(self, *words, code=0, data=None):
        return self.ends(self.start(*words), code, data)

    def work(self, script, *flags):
        return self.start("work", "--ttl", "10m", *flags, "--", "sh", "-c", script)

    def dead(self):
        return {job.data.decode(): job.error for job in self.queue.jobs("dead")}

    def test_payloads_and_results_stay_data(self):
        large = bytes(range(256)) * 8192
        payloads = {"-": large, "": b"", "-x": b"-x", "–x": "–x".encode(), ODD: ODD.encode()}
        ids = [self.shell("put", word, data=large if word == "-" else None).decode().strip() for word in payloads]
        ids += self.shell("put", "--", "--help", "-").decode().split()
        self.ends(self.work("cat", "--until-empty", "--concurrency", "3"))
        self.assertTrue([self.shell("result", one) for one in ids] == [*payloads.values(), b"--help", b"-"])
        self.shell("put", "-", data=bytes(16 * 2**20 + 1), code=64)
        self.assertIn(b"at most 16 MiB", self.errors)

    def test_the_environment_and_the_flags_of_a_job(self):
        self.shell("put", "low", "--priority", "-1")
        self.shell("put", "later", "--delay", "1h")
        for added in True, False:
            self.assertEqual(json.loads(self.shell("put", "x", "--id", ODD, "--json"))["added"], added)
        script = 'printf "%s|%s|%s|%s" "$COTERIE_NAME" "$COTERIE_JOB_ID" $COTERIE_ATTEMPT $COTERIE_TOKEN'
        report = json.loads(self.ends(self.work(script, "--max-jobs", "1", "--json")))
        self.assertEqual((report["state"], self.queue.result(ODD).decode()), ("done", f"{self.queue_name}|{ODD}|1|{report['token']}"))
        shown = json.loads(self.shell("configure", "--max-length", "2", "--timeout", "90s", "--json"))
        self.assertEqual([shown[field] for field in ("waiting", "delayed", "done", "max_length", "timeout_ms")], [1, 1, 1, 2, 90_000])
        self.assertIn(b"payload: later", self.shell("list", "--state", "delayed"))
        self.shell("put", "one too many", code=75)

    def test_failures_end_as_dead_letters_with_their_errors(self):
        ids = self.queue.put_many(["crash", "fail", coterie.NewJob("hang", job_timeout=0.1), "fine"])
        self.ends(self.work('case $(cat) in crash) kill -KILL $$;; fail) echo "no disk" >&2; exit 3;; hang) exec sleep 600;; esac', "--until-empty"))
        self.assertIn(b"no disk\n", self.errors)
        self.assertEqual(self.dead(), {"crash": "the command was killed by signal 9 (Killed)", "fail": "the command exited with code 3: no disk",
                                       "hang": "the attempt took longer than its timeout of 100 ms"})
        self.shell("result", ids[1], code=1)
        self.assertIn(b"no disk", self.shell("dead"))
        self.assertEqual((self.shell("retry", ids[1]), self.shell("purge", "--all")), (b"1 retried\n", b"2 purged\n"))
        self.shell("remove", ids[1])
        for verb in "result", "show", "retry", "remove":
            self.shell(verb, ids[1], code=66)

    def test_writes_commit_only_with_the_acknowledgement(self):
        key = self.name()
        good = f'\ufeffRPUSH {key} "a b\\x00"\r\n\n*3\r\n$5\r\nRPUSH\r\n${len(key)}\r\n{key}\r\n$2\r\n\r\n\r\nRPUSH {key} last'
        self.queue.put_many([good, f"RPUSH {key} 1\rRPUSH {key} 2\r", f"RPUSH {key} x\nINCR {key}", f'RPUSH {key} x\nSET a "b', f"RPUSH {key} fails"])
        self.ends(self.work('cat >"$COTERIE_WRITES"; ! grep -q fails "$COTERIE_WRITES"', "--until-empty"))
        self.assertEqual(self.client().lrange(key, 0, -1), [b"a b\0", b"\r\n", b"last", b"1", b"2"])
        for error, expected in zip(sorted(self.dead().values()), ("COTERIE_WRITES: command 2: .*quotes", "WRONGTYPE", "code 1"), strict=True):
            self.assertRegex(error, expected)
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_a_command_that_cannot_run_burns_no_jobs(self):
        self.queue.put_many(["x"] * 10)
        self.shell("work", "--concurrency", "4", "--", str(self.folder / "missing"), code=127)
        self.shell("work", "--", str(self.folder), code=126)
        self.assertEqual([job.attempt for job in self.queue.jobs("waiting")], [0] * 10)
        self.ends(self.work("missing"), 127)
        self.assertEqual(self.queue.inspect().waiting, 8)

    def test_a_signal_lets_the_job_finish_and_a_second_one_gives_it_back(self):
        first, second, _ = self.queue.put_many(["x"] * 3)
        subprocess.run(["mkfifo", self.folder / "gate"], check=True)
        worker = self.work('cat "$FOLDER/gate"')
        with open(self.folder / "gate", "w") as gate:
            worker.terminate()
            self.assertIn(b"stopping", worker.stderr.readline())
            gate.write("finished")
        self.ends(worker)
        self.assertEqual(self.queue.result(first, harness.PATIENCE_S), b"finished")
        worker = self.work('cat "$FOLDER/gate"')
        with open(self.folder / "gate", "w"):
            harness.wait_until(lambda: worker.send_signal(signal.SIGTERM) or self.queue.job(second).state == "waiting", "the job to be given back")
        self.assertEqual([job.attempt for job in self.queue.jobs("waiting")], [0, 0])

    def test_the_job_of_a_killed_worker_is_taken_over(self):
        self.queue.configure(attempts=1000)
        job_id = self.queue.put("x")
        worker = self.start("work", "--ttl", "1s", "--", "sleep", "600")
        harness.wait_until(lambda: self.queue.job(job_id).state == "running", "the job to run")
        worker.kill()
        self.ends(self.work("echo taken over", "--until-empty"))
        self.assertEqual(self.shell("result", job_id), b"taken over\n")

    def test_a_worker_advances_the_schedules(self):
        key = coterie.objects.object_key("queue", self.queue_name)
        self.client().zadd(key + b":schedules:due", {"one that was deleted": 1})
        self.ends(self.work("true", "--until-empty"))
        self.assertEqual(self.client().exists(key + b":schedules:due"), 0)

    def test_json_and_jobs_that_wait_for_others(self):
        self.shell("put", "--format", "json", "--", "1", "{", code=64)
        self.shell("put", "1", "--after", "nobody", code=66)
        self.queue.put_many([coterie.NewJob("1", id=ODD), coterie.NewJob("2", id="a,b"), "{", '"bad"'])
        value = {"text": ODD, "number": 10**30}
        self.shell("put", json.dumps(value, indent=1), "--format", "json", "--id", "last", "--after", ODD, "--after", "a,b")
        self.assertIn(b"last  blocked, waits for 2 jobs", self.shell("list", "--state", "blocked"))
        shown = json.loads(self.shell("show", "last", "--format", "json", "--json"))
        self.assertEqual((shown["payload"], shown["after"][1]), (value, "a,b"))
        self.ends(self.work("sed s/.bad./bad/", "--format", "json", "--until-empty"))
        self.assertEqual(json.loads(self.shell("result", "last", "--format", "json", "--json"))["result"], value)
        self.assertEqual([(job.attempt, job.error.partition(":")[0]) for job in self.queue.jobs("dead")],
                         [(1, "the payload is not JSON"), (1, "the command's output is not JSON")])

    def test_a_command_that_has_succeeded_with_too_much_output_is_not_run_again(self):
        job_id = self.queue.put("x")
        self.ends(self.work("head -c 16777217 /dev/zero", "--until-empty"))
        self.assertEqual(self.queue.job(job_id)[1:4], ("dead", 0, 1))

    def test_progress_is_the_last_line_of_a_file(self):
        job_id = self.queue.put("x")
        subprocess.run(["mkfifo", self.folder / "gate"], check=True)
        worker = self.work('(seq 5000; echo "half way") >>"$COTERIE_PROGRESS"; cat "$FOLDER/gate"', "--until-empty")
        with open(self.folder / "gate", "w"):
            harness.wait_until(lambda: self.queue.job(job_id).progress == "half way", "the progress")
            self.assertIn(b"  progress: half way\n", self.shell("show"))
        self.ends(worker)

    def test_mistakes(self):
        for words in (["put"], ["put", "a", "b"], ["put", "x", "--priority", "high"], ["put", "x", "--delay", "soon"], ["put", "x", "--attempts", "0"],
                      ["put", "--id", "a", "--", "x", "y"], ["work"], ["work", "--concurrency", "0", "--", "true"], ["result"], ["retry"],
                      ["purge", "a", "--all"], ["dead", "--count", "1001"], ["configure", "--max-length", "-1"], ["wrok"]):
            self.shell(*words, code=64)
        self.assertEqual(self.queue.inspect().waiting, 0)
