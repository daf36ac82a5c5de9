<?php
// session.php PORT: 50 requests of one visitor, which count in the session. Several at a time need the session's lock.
ini_set('session.save_handler', 'redis');
ini_set('session.save_path', "tcp://127.0.0.1:$argv[1]");
ini_set('redis.session.locking_enabled', '1');
ini_set('redis.session.lock_retries', '-1');
set_error_handler(fn($level, $message) => throw new ErrorException($message));

for ($request = 0; $request < 50; $request++) {
    session_id('visitor');
    session_start();
    $_SESSION['visits'] = ($_SESSION['visits'] ?? 0) + 1;
    if ($_SESSION['visits'] == 75) posix_kill((int) getenv('LEADER_PID'), 9);
    session_write_close();
}
