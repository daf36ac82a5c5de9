<?php
// Laravel's queue and the locks of its cache: 100 jobs, of which one is delayed and one is released and taken again.
require 'Illuminate/Cache/autoload.php';
require 'Illuminate/Queue/autoload.php';
require_once 'Illuminate/Redis/autoload.php';

$container = new Illuminate\Container\Container;
$redis = new Illuminate\Redis\RedisManager($container, 'phpredis', ['default' => ['host' => '127.0.0.1', 'port' => (int) getenv('PORT')]]);
$cache = new Illuminate\Cache\RedisStore($redis);
$queue = new Illuminate\Queue\RedisQueue($redis, blockFor: 1);
$queue->setContainer($container);

class Count
{
    public function fire($job, $number)
    {
        global $redis;
        if ($number == 7 && $job->attempts() == 1) return $job->release();
        if ($number == 50) posix_kill((int) getenv('LEADER_PID'), 9);
        $redis->hincrby('runs', (string) $number, 1);
        $job->delete();
    }
}

$lock = $cache->lock('worker', 600);
$lock->get() or throw new Exception('a free lock was refused');
$queue->later(1, 'Count', 0);
for ($number = 1; $number < 100; $number++) $queue->push('Count', $number);
while ($queue->size() > 0) $queue->pop()?->fire();
$cache->lock('worker', 600)->get() and throw new Exception('the lock was given twice');
$lock->release() or throw new Exception('the lock was lost');
