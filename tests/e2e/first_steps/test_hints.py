"""The help is in order, and a usual mistake is answered with the right next step."""

import re

from harness import UpTest


class Typing(UpTest):
    def expect(self, template, hints, code=64):
        for words, hint in hints.items():
            with self.subTest(words):
                done = self.typed(template.format(words))
                self.assertEqual((done.returncode, done.stdout, done.stderr.count("\n")), (code, "", 1), done.stderr)
                self.assertIn(hint, done.stderr)
                self.assertNotIn("hunter2", done.stderr)

    def expect_of_files(self, flag, hints, code):
        for content, hint in hints.items():
            (self.folder / "file").write_text(content + "\n")
            self.expect("serve --check-config {} file", {flag: hint}, code)

    def sections(self, line):
        found = re.findall(r"^(\w.*):\n((?:  .*\n)+)", self.typed(line).stdout, re.M)
        return {heading: re.findall(r"^  (\S+)", entries, re.M) for heading, entries in found}

    def test_the_help_has_short_sections_and_begins_with_up_and_serve(self):
        overview, serve = self.sections("--help"), self.sections("serve --help")
        self.assertEqual(next(iter(overview.values()))[:2], ["up", "serve"])
        self.assertIn("--listen", serve["Node"])
        self.assertEqual(serve["TLS"], [flag for flags in serve.values() for flag in flags if flag.startswith("--tls-")])
        self.assertLessEqual(max(map(len, [*overview.values(), *serve.values()])), 25)
        self.assertEqual(self.sections("help serve"), serve)

    def test_guessed_subcommands(self):
        self.expect("{}", {"version": "--version", "-V": "--version", "start": "coterie up", "stop": "coterie down", "GET k": "redis-cli",
                           "console": "http://", "redis.conf": "serve --config", "--port 1": "follow the subcommand", "server": "did you mean 'serve'"})

    def test_flags_of_serve(self):
        self.expect("serve --check-config {}", {
            "--port 1": "use --listen", "--bind=::1": "use --listen", "--dir d": "use --data", "--appendonly yes": "--fsync", "--replicaof a 1": "--join",
            "--daemonize yes": "foreground", "--password=hunter2": "--requirepass-file", "--timeout 5": "file of --config", "redis.conf": "use --config",
            "--loglevel debug": "--log-level", "--nodes 3": "coterie up", "--lisen a:1": "did you mean '--listen'", "-data d": "did you mean '--data'"})

    def test_values_of_serve(self):
        self.expect("serve --check-config {}", {
            "--listen 7379": "the host is missing", "--listen localhost": "the port is missing", "--join 7379": "the host is missing",
            "--maxmemory 2GiB": "such as 2gb", "--eventual-backlog-max 1.5gb": "a whole number", "--tiering": "--tiering needs a value: yes|no"})

    def test_flags_of_up(self):
        self.expect(f"up --port {self.port} {{}}", {"5": "--nodes N", "-d": "--detach", "--dir d": "--data", "--bind ::1": "coterie serve",
                                                    "--maxmemory 1gb": "up -- --maxmemory", "--password hunter2": "up -- --requirepass-file"})

    def test_flags_of_clients(self):
        template = f"{{}} --url 127.0.0.1:{self.port}"
        self.expect(template, {"status --port 1": "use --url", "member list -p 1": "use --url", "doctor --tls": "rediss://", "bench -n 5": "--requests",
                               "status -a hunter2": "--password-file", f"status redis://:hunter2@127.0.0.1:{self.port}": "--url before it",
                               "status --sort": "--sort was not expected (see", "lock a show": "did you mean '--show'"})
        self.assertIn("use --url", self.typed(template.format("status -h localhost")).stderr)
        self.assertEqual(self.typed(template.format("status -h")).stderr, "")

    def test_a_command_without_its_dashes(self):
        runners = "lock", "elect", "barrier", "limit", "cache", "queue work", "service run", "service watch"
        self.expect(f"{{}} name --url 127.0.0.1:{self.port} ls -l", dict.fromkeys(runners, "put the command after --"))

    def test_a_redis_conf(self):
        self.expect_of_files("--config", {"# Redis\nrequirepass hunter2=": "must be TOML", "bind 127.0.0.1": "There is no 'bind'; use --listen",
                                          "dir = 'd'": "use --data", "data = a b": "straight quotes"}, 78)

    def test_an_acl_file(self):
        self.expect_of_files("--aclfile", {"user a on >hunter2 cart:* +get": "rule 3: write a key pattern as ~cart:*",
                                           "user a on hunter2*": "rule 2: a password begins with >", "user a (>hunter2 b:*)": "rule 1: "}, 64)

    def test_the_http_port_in_place_of_the_client_port(self):
        node = self.cluster(1)[1]
        self.expect(f"{{}} --url 127.0.0.1:{node.http_port}", dict.fromkeys(["doctor", "member list", "bench --clients 1"], "this port speaks HTTP"), 69)
