"""Libraries that start a redis-server for a test find a link of that name on the PATH."""

import os

from harness import BINARY, ClusterTest, free_ports, run_program

PERL = """
my @servers = map { Test::RedisServer->new(timeout => 60) } 1..3;
for my $server (@servers) {
  my $client = Redis->new($server->connect_info);
  print $client->incr('visits'), ' ', exists $client->info->{coterie_version} ? 'coterie' : 'other', "\\n";
  $server->stop;
}
"""
NODE = """
const RedisServer = require('redis-server'), Redis = require('ioredis');
(async () => {
  const ports = process.argv.slice(1), servers = ports.map(port => new RedisServer({conf: `${port}.conf`}));
  await Promise.all(servers.map(server => server.open()));
  for (const port of ports) {
    const client = new Redis(port, '127.0.0.1');
    console.log(await client.incr('visits'), (await client.info()).includes('coterie_version') ? 'coterie' : 'other');
    await client.quit();
  }
  await new RedisServer({conf: `${ports[0]}.conf`}).open().catch(error => console.log(error.message));
  await Promise.all(servers.map(server => server.close()));
})();
"""


class Fixtures(ClusterTest):
    def setUp(self):
        (self.folder / "redis-server").symlink_to(BINARY)

    def lines_of(self, *command):
        done = run_program(*command, cwd=self.folder, env={**os.environ, "PATH": f"{self.folder}:{os.environ['PATH']}"})
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return done.stdout.splitlines()

    def test_perl(self):
        self.assertEqual(self.lines_of("perl", "-MTest::RedisServer", "-MRedis", "-e", PERL), ["1 coterie"] * 3)

    def test_npm_with_three_servers_in_one_folder(self):
        ports = list(map(str, free_ports(3)))
        for port in ports:
            (self.folder / f"{port}.conf").write_text(f"bind 127.0.0.1\nport {port}\nstop-writes-on-bgsave-error no\n")
        self.assertEqual(self.lines_of("node", "-e", NODE, *ports), ["1 coterie"] * 3 + ["Address already in use"])
