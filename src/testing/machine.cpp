#include "testing/machine.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <utility>

#include "datadir/layout.hpp"

namespace flotilla::testing {

Machine::Machine(SimScheduler& scheduler, SimNetwork& network, MachineOptions options)
    : scheduler_(scheduler), network_(network), options_(std::move(options)) {
  erase_disk();
}

Machine::~Machine() {
  trace_at_crash_.reset();
  if (running()) kill();
  std::error_code code;
  std::filesystem::remove_all(options_.data_dir, code);
}

/// The directory of the member exists, and is durable.
void Machine::erase_disk() {
  std::filesystem::remove_all(options_.data_dir);
  std::filesystem::create_directories(options_.data_dir);
  files_ = std::make_unique<files::MemoryFileSystem>(options_.data_dir);
  faulty_ = std::make_unique<files::FaultyFileSystem>(*files_);
}

Result<void> Machine::start(const Commands& commands) {
  files_->read_again();
  Options database = options_;
  database.listen = address();
  auto opened = member::Member::open({.files = *faulty_,
                                      .random = scheduler_.random(),
                                      .session = scheduler_.random() | 1,
                                      .prepare_ahead = false,
                                      .trace_files = options_.on_crash ? &files::posix_file_system() : nullptr,
                                      .boot = boot_,
                                      .wall_clock = wall_clock(),
                                      .buffer = {[] { return std::uint64_t{1} << 30; }, 1024}},
                                     database, commands);
  if (trace_at_crash_) {
    opened = fail(Errc::stopped, "a command has crashed the process during its start");
    end();
  }
  if (!opened) return fail(opened.error());
  std::shared_ptr<net::SecretFile> secrets;
  if (!database.secret_file.empty()) secrets = net::SecretFile::open(database.secret_file).value();
  auto running = std::make_shared<Running>(scheduler_, network_, options_.host, std::move(secrets), std::move(*opened));
  Threads& threads = *running->threads;
  threads.loop.set_clock_rate(options_.clock_rate);
  threads.loop.set_post_delay(options_.loop_delay);
  threads.log_loop.set_post_delay(options_.disk_delay);
  threads.apply_loop.set_post_delay(options_.apply_delay);
  threads.bulk_loop.set_post_delay(std::max(options_.apply_delay, options_.bulk_delay));
  threads.snapshot_loop.set_post_delay(std::max(options_.apply_delay, options_.bulk_delay));
  threads.checkpoint_loop.set_post_delay(std::max(options_.apply_delay, options_.bulk_delay));
  threads.journal_loop.set_post_delay(options_.disk_delay);
  threads.archive_loop.set_post_delay(options_.disk_delay);
  threads.history_loop.set_post_delay(options_.disk_delay);
  threads.check_loop.set_post_delay(options_.disk_delay);
  if (options_.apply_time > Duration::zero()) scheduler_.set_event_time(&threads.apply_loop, options_.apply_time);
  std::function<void(const Error&)> ends_process;
  if (options_.on_crash) ends_process = [this](const Error&) { end_process(); };
  const auto started = running->member->start({.loop = threads.loop,
                                               .log = threads.log_loop,
                                               .apply = threads.apply_loop,
                                               .bulk = threads.bulk_loop,
                                               .snapshot = threads.snapshot_loop,
                                               .checkpoint = threads.checkpoint_loop,
                                               .feed = threads.feed_loop,
                                               .journal = threads.journal_loop,
                                               .archive = threads.archive_loop,
                                               .history = threads.history_loop,
                                               .check = threads.check_loop,
                                               .transport = running->transport,
                                               .mux = running->mux,
                                               .wall_clock = [this] { return wall_clock(); },
                                               .seed = scheduler_.random(),
                                               .end_process = std::move(ends_process)});
  running_ = std::move(running);
  if (!started) finish_close({});
  return started;
}

void Machine::stop_threads() {
  // The threads stop immediately. Their queued tasks never run.
  running_->threads->loop.stop();
  running_->threads->log_loop.stop();
  running_->threads->apply_loop.stop();
  running_->threads->snapshot_loop.stop();
  running_->threads->bulk_loop.stop();
  running_->threads->checkpoint_loop.stop();
  running_->threads->feed_loop.stop();
  running_->threads->journal_loop.stop();
  running_->threads->archive_loop.stop();
  running_->threads->history_loop.stop();
  running_->threads->check_loop.stop();
}

void Machine::lose_power(const Survives& survives) {
  if (running()) stop_threads();
  // The trace is never synced, but it may survive. Only the boot then tells that votes may be lost.
  const std::string trace = read_trace();
  files_->crash(survives);
  if (!trace.empty()) write_trace(trace);
  ++boot_;
  end();
}

/// The exception leaves the command without a result or a commit. It also clears the trace, which end() therefore restores.
void Machine::crash() {
  FLOTILLA_ASSERT(options_.on_crash != nullptr);
  end_process();
  throw StopMember("the command has crashed");
}

/// The exception leaves the command as in crash(), but no other thread ever hears of it.
void Machine::hang() {
  if (!running() || running_->closing) crash();
  trace_at_crash_ = read_trace();
  running_->threads->apply_loop.stop();
  scheduler_.prolong_current(scheduler_.now() + std::chrono::days(365));
  throw StopMember("the command hangs");
}

void Machine::take_time(Duration span) {
  if (!running() || running_->closing) return;
  scheduler_.prolong_current(scheduler_.told_at() + span);
  pause_apply(scheduler_.told_at());
}

/// The member is calling, so it can be destroyed only after the current event. None of its threads runs again.
void Machine::end_process() {
  if (trace_at_crash_) return;
  trace_at_crash_ = read_trace();
  if (!running()) return;  // it is being opened
  stop_threads();
  scheduler_.at(scheduler_.now(), nullptr, [this, run = std::weak_ptr(running_)] {
    if (!run.expired()) end();
  });
}

std::string Machine::read_trace() const {
  std::ifstream file(datadir::trace_path(options_.data_dir), std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

void Machine::write_trace(const std::string& bytes) const {
  std::ofstream(datadir::trace_path(options_.data_dir), std::ios::binary) << bytes;
}

void Machine::kill() {
  if (running()) stop_threads();
  end();
}

void Machine::close(std::function<void()> closed) {
  if (std::exchange(running_->closing, true) || trace_at_crash_) return;
  const auto finish = [this, run = std::weak_ptr(running_), closed = std::move(closed)] {
    // A turn later, because the member itself may be calling. By then it may have been killed, and started again.
    scheduler_.at(scheduler_.now(), nullptr, [this, run, closed] {
      if (running_ && run.lock() == running_) finish_close(closed);
    });
  };
  running_->member->retire(finish);
  scheduler_.at(scheduler_.now() + 2 * options_.election_timeout, nullptr, finish);
}

void Machine::finish_close(const std::function<void()>& closed) {
  running_->member->stop(Error(Errc::shutting_down, "the database was closed"));
  running_->threads->snapshot_loop.finish();
  running_->threads->bulk_loop.finish();
  running_->threads->checkpoint_loop.finish();
  running_->threads->apply_loop.finish();
  running_->threads->log_loop.finish();
  running_->threads->feed_loop.finish();
  running_->threads->journal_loop.finish();
  running_->threads->archive_loop.finish();
  running_->threads->history_loop.finish();
  running_->threads->check_loop.finish();
  running_->threads->loop.stop();
  end(true);
  if (closed) closed();
}

void Machine::end(bool closes) {
  if (running()) {
    ending();
    network_.kill(options_.host);
    if (closes && !trace_at_crash_) static_cast<void>(running_->member->close());
    ended_.push_back(std::move(running_->threads));
    running_.reset();
  }
  faulty_->set_fault({});
  const std::optional<std::string> trace = std::exchange(trace_at_crash_, std::nullopt);
  if (trace) write_trace(*trace);
  ended();
  if (trace) options_.on_crash();
}

void Machine::pause(Duration until) {
  pause_loop(until);
  pause_disk(until);
  pause_apply(until);
  pause_copies(until);
  pause_checkpoints(until);
  pause_feed(until);
  pause_journal(until);
  pause_archive(until);
  scheduler_.pause(&running_->threads->check_loop, until);
}

}  // namespace flotilla::testing
