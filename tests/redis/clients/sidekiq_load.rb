#!/usr/bin/ruby
# Sends jobs to workers of Sidekiq while they run, and checks that each job ran exactly once.
# usage: sidekiq_load.rb redis://HOST:PORT
require "sidekiq"
require "sidekiq/api"
Redis.silence_deprecations = true  # those of Sidekiq itself

url = ENV["REDIS_URL"] ||= ARGV.fetch(0)
Sidekiq.configure_client { |config| config.redis = {url: url} }
Sidekiq.configure_server { |config| config.redis = {url: url} }
Sidekiq.options[:poll_interval_average] = 0.5

class Count
  include Sidekiq::Worker
  sidekiq_options retry: false

  def perform(number)
    Sidekiq.redis { |redis| redis.hincrby("runs", number.to_s, 1) }
  end
end

unless Sidekiq.server?
  jobs = 0
  worker = spawn("sidekiq", "-r", File.expand_path(__FILE__), "-c", "5")
  begin
    # The jobs begin when the worker is there, and go on while leader_killed.py keeps its file.
    60.times { Sidekiq::ProcessSet.new.size.zero? ? sleep(1) : break }
    while jobs < 100 || File.exist?(ENV.fetch("WHILE_EXISTS", ""))
      jobs % 50 == 0 ? Count.perform_in(0.5, jobs) : Count.perform_async(jobs)
      jobs += 1
    end
    last = 0
    1200.times do
      last = Sidekiq.redis { |redis| redis.hlen("runs") }
      break if last == jobs
      sleep 0.1
    end
  ensure
    Process.kill("TERM", worker)
    Process.wait(worker)
  end
  runs = Sidekiq.redis { |redis| redis.hgetall("runs") }
  lost = (0...jobs).reject { |number| runs.key?(number.to_s) }
  twice = runs.reject { |_, count| count == "1" }
  puts "#{jobs} jobs: #{lost.size} lost, #{twice.size} ran more than once"
  exit lost.empty? && twice.empty?
end
