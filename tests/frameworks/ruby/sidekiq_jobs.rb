# The jobs of Sidekiq's workers. As a program: `enqueue` sends them, `statistics` checks what Sidekiq's API says afterwards.
require "sidekiq"
require "sidekiq/api"

Redis.silence_deprecations = true
Sidekiq.configure_client { |config| config.redis = {url: "redis://127.0.0.1:#{ENV["PORT"]}"} }
Sidekiq.configure_server do |config|
  config.redis = {url: "redis://127.0.0.1:#{ENV["OTHER_PORT"]}"}
  config.options[:poll_interval_average] = 0.2
end

class Count
  include Sidekiq::Worker

  def perform(number)
    Process.kill("KILL", ENV["LEADER_PID"].to_i) if number == 100
    Sidekiq.redis { |redis| redis.hincrby("runs", number, 1) }
  end
end

class FailOnce
  include Sidekiq::Worker
  sidekiq_retry_in { 1 }

  def perform(number)
    raise "not yet" if Sidekiq.redis { |redis| redis.incr("attempts") } == 1
    Count.new.perform(number)
  end
end

class Hopeless
  include Sidekiq::Worker
  sidekiq_options retry: 0

  def perform = raise("never")
end

case $PROGRAM_NAME == __FILE__ && ARGV[0]
when "enqueue"
  FailOnce.perform_async(200)
  Hopeless.perform_async
  Count.perform_in(1, 201)
  Count.perform_bulk((0...200).map { |number| [number] })
when "statistics"
  stats = Sidekiq::Stats.new
  seen = [stats.processed, stats.failed, stats.enqueued, stats.scheduled_size, stats.retry_size, Sidekiq::DeadSet.new.map(&:klass)]
  abort "statistics: #{seen}" unless seen == [204, 2, 0, 0, 0, ["Hopeless"]]
end
