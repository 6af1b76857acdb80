#include "lifecycle/world.hpp"

#include "flotilla/model/errors.hpp"

namespace flotilla::lifecycle {

using namespace std::chrono_literals;

bool says(std::string_view text, const std::vector<std::string>& words) {
  return std::ranges::all_of(words, [&](const std::string& word) { return text.find(word) != std::string_view::npos; });
}

bool is_not_ready(const Error& error) {
  return model::error_as<model::NotReady>(error).has_value();
}

bool awaits_constraint(const Error& error) {
  return is_not_ready(error) && says(error.message(), {"is not enforced yet"});
}

bool awaits_width(const Feature& part, const Error& error) {
  const auto widens = [&](std::size_t version) { return part.versions[version].widens; };
  return is_not_ready(error) && says(error.message(), {"could cut off a number"}) && part.rollout.is_mixed() &&
         std::ranges::any_of(part.rollout.installed, widens);
}

bool is_changed_replay(std::string_view line) {
  return says(line, {" of the log", "until it has a copy"});
}

bool lacks_suspended_index(const World& world, std::size_t member, const std::string& line) {
  return std::ranges::any_of(world.features(), [&](const auto& part) {
    return part->rollout.is_pending() && part->versions[part->rollout.installed[member]].suspends_indexes &&
           says(line, {fmt::format("member {}:", member), "needs the index " + part->name + "."});
  });
}

World::World(std::uint64_t seed, Features features, Record& record)
    : record_(record), features_(std::move(features)), random_(seed) {
  cluster_ = std::make_unique<testing::Cluster>(commands_of(program_of(0)), draw_options(seed));
}

World::~World() {
  features_.clear();  // their subscriptions must end before the cluster
}

testing::ClusterOptions World::draw_options(std::uint64_t seed) {
  Options options;
  options.election_timeout = 400ms;
  options.segment_bytes = 64u << 10;
  options.map_size = 16u << 20;
  options.trailing_entries = 8;
  is_automatic_ = seed % 5 != 0;
  if (!is_automatic_) options.auto_migrate = false;
  count(is_automatic_ ? "stories with automatic steps" : "stories without automatic steps");
  if (draw(2) == 0) options.checkpoint_interval = 300ms;
  if (draw(3) == 0) options.check_interval = 1s;
  if (draw(2) == 0) {
    options.write_buffer_bytes = 4096u << draw(6);
    say(fmt::format("the members have write buffers of {} bytes", *options.write_buffer_bytes));
    count("stories with a write buffer");
  }
  // A member that diverges repairs itself, so a later look at its data would miss that.
  options.on_event = [this](const MemberEvent& event) {
    if (event.kind != MemberEvent::Kind::diverged || !divergence_.empty()) return;
    if (is_changed_replay(event.text)) return;
    (may_be_outvoted_ ? outvoting_ : divergence_) = event.text;
  };
  const auto log = [this](LogLevel level, std::string_view line) {
    if (record_.is_verbose) fmt::print("      {}\n", line);
    if (level >= LogLevel::warning) warnings_.emplace_back(line);
  };
  return {member_count, seed, options, log};
}

void World::begin_action(std::uint64_t number) {
  random_ = Random(number);
  first_draw_ = number;
}

std::size_t World::draw(std::size_t bound) {
  return std::exchange(first_draw_, std::nullopt).value_or(random_.next()) % bound;
}

std::size_t World::any_running() {
  const std::size_t member = draw(member_count);
  return cluster_->is_running(member) ? member : (member + 1) % member_count;
}

void World::say(const std::string& line) {
  if (record_.is_verbose) fmt::print("{}\n", line);
  record_.lines.push_back(line);
}

void World::allow_steps() {
  for (const auto& part : features_) {
    Rollout& rollout = part->rollout;
    rollout.may_have_steps |= rollout.is_pending() && rollout.all_have(rollout.edit);
  }
}

Program World::program_of(std::size_t member) const {
  Program program;
  for (const auto& feature : features_) program.push_back(feature->rollout.installed[member]);
  return program;
}

Commands World::commands_of(const Program& program) const {
  Commands commands;
  commands.add("ping", [](WriteTxn&, const Args&) { return Bytes(); });
  for (std::size_t at = 0; at < features_.size(); ++at) features_[at]->add_to(commands, program[at]);
  return commands;
}

void World::stop(std::size_t member, Stop how) {
  if (!cluster_->is_running(member)) return;
  const char* const what = how == Stop::close ? "closes" : how == Stop::kill ? "is killed" : "loses power";
  say(fmt::format("member {} {}", member, what));
  count(fmt::format("a member {}", what));
  has_lost_power_[member] = how == Stop::power_loss;
  switch (how) {
    case Stop::close: return cluster_->close(member);
    case Stop::kill: return cluster_->kill(member);
    case Stop::power_loss: return cluster_->lose_power(member);
  }
}

Result<void> World::open(std::size_t member, const Program& program) {
  ++starts_[member];
  cluster_->set_program(member, commands_of(program));
  return cluster_->start(member);
}

Result<void> World::await_service(std::size_t member) {
  std::optional<Error> fault;
  wait_until(fmt::format("member {} serves", member), [&] {
    if (cluster_->command(member, "ping", {}) && cluster_->read(member)) return true;
    fault = cluster_->status(member).fault;
    return fault.has_value();
  });
  if (fault) {
    cluster_->close(member);
    return fail(*fault);
  }
  read(member);
  // The leader knows both programs of this member until it has applied as much.
  if (const auto leader = cluster_->leader()) read(*leader);
  return {};
}

Result<void> World::start(std::size_t member, const Program& program) {
  warnings_.clear();
  if (auto opened = open(member, program); !opened) return opened;
  if (auto serves = await_service(member); !serves) return serves;
  for (std::size_t at = 0; at < features_.size(); ++at) features_[at]->rollout.installed[member] = program[at];
  if (is_automatic_) allow_steps();
  return {};
}

void World::revive() {
  const auto require = [](const Result<void>& started) {
    if (!started) throw Violation("a member cannot start with the program that it had", started.error().message());
  };
  const std::size_t earlier = warnings_.size();
  std::vector<std::size_t> opened;
  for (std::size_t member = 0; member < member_count; ++member) {
    if (cluster_->is_running(member)) continue;
    say(fmt::format("member {} starts with its installed program", member));
    require(open(member, program_of(member)));
    opened.push_back(member);
  }
  for (const std::size_t member : opened) require(await_service(member));
  for (const std::string& line : std::span(warnings_).subspan(earlier)) {
    const auto explains = [&](std::size_t member) {
      return has_lost_power_[member] && lacks_suspended_index(*this, member, line);
    };
    if (is_changed_replay(line) && std::ranges::none_of(opened, explains))
      throw Violation("a program replays its own entries differently", line);
  }
}

std::string World::outvoting_in(const std::function<void()>& work) {
  may_be_outvoted_ = true;
  work();
  may_be_outvoted_ = false;
  return std::exchange(outvoting_, {});
}

void World::with_planned_crash(std::chrono::microseconds within, const std::function<void()>& work) {
  if (!std::exchange(is_crash_planned_, false)) return work();
  revive();
  bool has_crashed = false;
  cluster_->after(std::chrono::microseconds(draw(within.count())), [&] {
    const std::size_t victim = draw(member_count);
    stop(victim, draw(2) == 0 ? Stop::kill : Stop::power_loss);
    has_crashed = true;
  });
  work();
  if (has_crashed) count("crashes during a call or a migration");
  cluster_->run_until([&] { return has_crashed; });
  revive();
}

Result<Bytes> World::call(std::size_t member, std::string_view command, const std::vector<Bytes>& args,
                          CallOptions options) {
  const std::vector<std::string_view> views(args.begin(), args.end());
  // Every other request is a call in the session of a client.
  const std::uint64_t number = options.request_id.empty() ? ++requests_ : 0;
  const bool is_in_session = number % 2 == 1;
  if (number != 0) options.request_id = std::to_string(number);
  std::optional<Result<Bytes>> result;
  wait_until(fmt::format("the call of {} ends", command), [&] {
    result.reset();
    if (is_in_session) options.request_id = state::request_id_of({{session_, number}, number, 0});
    with_planned_crash(3ms, [&] {
      const auto done = [&](Result<Bytes> outcome) { result = std::move(outcome); };
      cluster_->command(member, command, views, done, options);
      cluster_->run_until([&] { return result || !cluster_->is_running(member); });
    });
    if (const auto expires = result && !*result ? state::expiry_after_session_ended(result->error()) : std::nullopt) {
      count("sessions of clients");
      session_ = state::ClientSessionId::random(*expires);
      std::ranges::fill(std::span(session_.bytes).subspan(5),
                        static_cast<unsigned char>(number));  // a seed must repeat
      return false;
    }
    const bool is_known = result && (*result || result->error().outcome() != Outcome::unknown);
    if (!is_known && is_in_session) count("calls of a session repeated");
    return is_known;
  });
  read(member);
  if (!*result) say(fmt::format("  {}: {}", to_string(result->error().errc()), result->error().message()));
  return *result;
}

Result<void> World::migrate(std::size_t member, model::MigrateOptions options) {
  options.timeout = 1min;
  Result<void> result;
  with_planned_crash(20ms, [&] { result = cluster_->migrate(member, options); });
  if (!result && result.error() == Errc::closed) result = cluster_->migrate(member, options);
  read(member);
  if (!result) say(fmt::format("  {}: {}", to_string(result.error().errc()), result.error().message()));
  return result;
}

void World::wait_until(const std::string& what, const std::function<bool()>& is_done) {
  const auto deadline = cluster_->now() + 1min;
  for (auto pause = 1ms;; pause = std::min(2 * pause, 100ms)) {
    const bool has_ended = is_done();
    if (!divergence_.empty()) throw Violation("the members diverge", divergence_);
    if (has_ended) return;
    if (cluster_->now() > deadline) throw Violation("the cluster is stuck", "a minute passes before " + what);
    cluster_->run_for(pause);
  }
}

ReadTxn World::read(std::size_t member) {
  wait_until(fmt::format("member {} catches up", member), [&] {
    const ReadResult txn = cluster_->read(member);

    return txn && txn->index() >= newest_;
  });
  ReadTxn txn = cluster_->read(member).value();
  newest_ = txn.index();
  if (digests_.try_emplace(newest_, txn.digest()).first->second != txn.digest())
    throw Violation("the members diverge",
                    fmt::format("member {} has another digest at entry {}", member, newest_.value));
  return txn;
}

void World::check(std::size_t member) {
  for (const auto& feature : features_) feature->check(*this, member);
}

}  // namespace flotilla::lifecycle
