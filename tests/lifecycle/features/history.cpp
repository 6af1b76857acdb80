// A consumer, restores and recoveries, among outages of archives, crashes, replaced members, old copies and a leap of the
// clocks. The consumer's copy and each restore must equal the model, and no restore or recovery may revive a token. This has a
// cluster of its own, because no other feature's model can go back in time.
#include "db/consumers/event_pages.hpp"
#include "journal/journal.hpp"
#include "lifecycle/archived_cluster.hpp"
#include "repair/archive_check.hpp"
#include "repair/archive_restore.hpp"
#include "repair/recover.hpp"
#include "state/access/consumer_rows.hpp"
#include "state/access/suspension.hpp"

namespace flotilla::lifecycle::history {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

constexpr unsigned steps_per_episode = 6;

void copy_tree(const fs::path& from, const fs::path& to) {
  fs::create_directories(to);
  fs::copy(from, to, fs::copy_options::recursive | fs::copy_options::copy_symlinks | fs::copy_options::skip_existing);
}

testing::MachineOptions draw_options(World& world) {
  testing::MachineOptions options;
  options.election_timeout = 400ms;
  options.trailing_entries = 2;
  options.log_cache_bytes = 0;
  options.disk_delay = 200us;
  options.checkpoint_interval = world.draw(2) == 0 ? 50ms : 2s;
  options.journal_interval = world.draw(2) == 0 ? 10ms : 300ms;
  options.journal_backup_interval = 5s;
  options.log_sink = [&world](LogLevel level, std::string_view line) {
    if (level >= LogLevel::warning) world.say(fmt::format("    {}", line));
  };
  return options;
}

class Life {
 public:
  explicit Life(World& world) : world_(world), cluster_(world.draw(10'000), draw_options(world)) {
    subscribe();
    change_tokens();
    write();
  }

  void write() {
    for (std::size_t left = 1 + world_.draw(6); left > 0; --left) {
      const std::string key = std::to_string(world_.draw(40));
      const std::string value = world_.draw(5) == 0 ? "" : fmt::format("{:<2000}", ++values_);
      const std::uint64_t time = std::stoull(cluster_.call("set", {key, value}));
      rows_[key] = value;
      if (value.empty()) rows_.erase(key);
      moments_.push_back({cluster_.running().status().cluster_id, time, rows_, tokens_});
      cluster_.scheduler.run_for(30ms);
    }
  }

  /// Creates a token, and may revoke one. Names are never used again.
  void change_tokens() {
    const std::string name = fmt::format("token{}", ++values_);
    cluster_.call(tokens_command, state::creation_args(name, fmt::format("{:<32}", values_), {}));
    tokens_.insert(name);
    if (world_.draw(2) == 0) return;
    const std::string revoked = *std::next(tokens_.begin(), static_cast<std::ptrdiff_t>(world_.draw(tokens_.size())));
    cluster_.call(tokens_command, state::revocation_args(revoked));
    tokens_.erase(revoked);
    ever_revoked_.insert(revoked);
    revocations_.push_back({revoked, moments_.size(), branch_begin_});
  }

  void unmount() {
    for (const auto& member : cluster_.members) member->mount(world_.draw(4) == 0);
  }

  void stop_one() {
    cluster_.revive();
    cluster_.stop(any(), static_cast<Stop>(world_.draw(3)));
  }

  /// The operator heeds the warnings of `flotilla replace`: the others have the unread events, and the archive is kept.
  void replace() {
    cluster_.settle();
    for (const auto& member : cluster_.members)
      cluster_.wait_until(member->host() + " has the unread events",
                          [&] { return member->journal().events_after <= position_.index; });
    ArchivedMember& member = any();
    member.kill();
    copy_tree(member.options().journal_dir, place("retired"));
    member.erase_disk();
    copied_ = 0;
    cluster_.settle();
  }

  void copy_or_go_back() {
    cluster_.settle();
    stop_all();
    if (copied_ == 0) {
      for (const auto& member : cluster_.members) {
        copy_tree(member->options().data_dir, vacant("copy" + member->host()));
        fs::remove_all(place("copy" + member->host()) / "archive");
      }
      copied_ = moments_.size();
      return cluster_.revive();
    }
    world_.count("returns to old copies");
    for (const auto& member : cluster_.members) install(*member, place("copy" + member->host()));
    rows_ = moments_.at(copied_ - 1).rows;
    if (has_leapt_) {  // the times of both branches may overlap
      moments_.resize(copied_);
      std::erase_if(revocations_, [&](const Revocation& one) { return one.next_moment >= copied_; });
    }
    go_on_from_fork();
  }

  void leap() {
    if (std::exchange(has_leapt_, true)) return;
    cluster_.revive();
    stop_all();
    for (const auto& member : cluster_.members) member->options().clock_ahead = 240h / 1us;
    cluster_.revive();
    write();
    cluster_.scheduler.run_for(1s);
    for (const auto& member : cluster_.members) member->options().clock_ahead = 0;
    if (moments_.back().time > 240h / 1us) world_.count("leaps of the log time");
  }

  void check_restores() {
    merge_archives();
    const auto report =
        repair::check_archive(files::posix_file_system(), place("merged"), moments_.back().cluster).value();
    if (!report.problems.empty()) throw Violation("an archive is unsound", report.problems.front());
    if (!restore(moments_.size() - 1)) throw Violation("the newest moment is refused", "it is on the live branch");
    restore(world_.draw(moments_.size()));
  }

  void restore_cluster() {
    merge_archives();
    stop_all();
    const std::size_t moment = world_.draw(moments_.size());
    for (const auto& member : cluster_.members) {
      if (!restore(moment)) return cluster_.revive();
      // The rewound consumer may need events that only a replaced member has archived, so one member gets those files.
      install(*member, place("restored"), member == cluster_.members.front() ? place("retired") : fs::path());
    }
    rows_ = moments_.at(moment).rows;
    copied_ = 0;
    go_on_from_fork();
  }

  /// Two members are lost for good, and the third lacks their last writes and revocations.
  void recover_cluster() {
    cluster_.settle();
    std::map<std::string, bool> had_unread_events;
    for (const auto& member : cluster_.members)
      had_unread_events[member->host()] = member->journal().events_after <= acknowledged();
    stop_all();
    ArchivedMember& survivor = any();
    const bool has_unread_events = had_unread_events.at(survivor.host());
    copy_tree(survivor.options().data_dir, vacant("survivor"));
    fs::remove_all(place("survivor") / "archive");
    const Rows its_rows = rows_;
    const std::set<std::string> its_tokens = tokens_;
    cluster_.revive();
    change_tokens();
    write();
    cluster_.settle();
    stop_all();

    const std::vector survivors{repair::examine(place("survivor"), {.for_recovery = true})};
    ArchivedMember::require(repair::choose_survivor(survivors).and_then(
        [&](std::size_t chosen) { return repair::recover(surroundings(), survivors, chosen); }));
    fs::create_directories(vacant("nothing"));
    for (const auto& member : cluster_.members)
      install(*member, place(member.get() == &survivor ? "survivor" : "nothing"));
    cluster_.revive();
    check_recovered(its_rows, its_tokens);
    rows_ = its_rows;
    copied_ = 0;
    cluster_.call(consumers_command, state::consumer_reset_args("reader"));
    // A survivor that once took a snapshot may lack unread events. It says so, and advises to create the consumer again.
    if (!has_unread_events) subscribe_again();
    begin_branch();
    consume();
    world_.count(has_unread_events ? "consumers that outlast a recovery" : "recoveries that lose unread events");
  }

  /// Reads from whichever member has the next records, as a member does on behalf of a consumer.
  void consume() {
    cluster_.revive();
    const Index newest = cluster_.running().status().applied_index;
    const auto patience = cluster_.scheduler.now() + 1s;
    cluster_.wait_until("the consumer has caught up", [&] {
      for (std::size_t first = world_.draw(member_count), at = first; at < first + member_count; ++at) {
        ArchivedMember& member = *cluster_.members.at(at % member_count);
        if (cluster_.scheduler.now() > patience) member.mount(true);
        while (const auto found = member.member().storage().journal()->read(position_.index).value_or(std::nullopt))
          receive(*found);
      }
      return position_.index >= newest;
    });
    if (received_ != rows_)
      throw Violation("a consumer's copy is wrong", fmt::format("it differs at entry {}", newest.value));
    cluster_.call(consumers_command, state::acknowledgement_args("reader", position_.index));
  }

 private:
  using Rows = std::map<std::string, std::string>;
  struct Moment {
    ClusterId cluster;
    std::uint64_t time = 0;
    Rows rows;
    std::set<std::string> tokens;
  };
  struct Revocation {
    std::string token;
    std::size_t next_moment = 0;
    std::size_t branch_begin = 0;
  };

  ArchivedMember& any() { return *cluster_.members.at(world_.draw(member_count)); }
  fs::path place(const std::string& name) const { return cluster_.directory / name; }
  fs::path vacant(const std::string& name) const {
    fs::remove_all(place(name));
    return place(name);
  }
  void stop_all() {
    for (const auto& member : cluster_.members) cluster_.stop(*member, world_.draw(2) == 0 ? Stop::close : Stop::kill);
  }

  datadir::Surroundings surroundings() {
    return {.files = files::posix_file_system(), .random = cluster_.scheduler.random(), .prepare_ahead = false};
  }

  void subscribe() {
    cluster_.call(consumers_command, state::consumer_creation_args("reader", {.tables = {"t"}}));
    const ReadTxn txn = cluster_.running().member().read().value();
    position_ = {txn.index(), txn.digest()};
    received_ = rows_;
  }

  void subscribe_again() {
    cluster_.call(consumers_command, state::consumer_removal_args("reader"));
    subscribe();
  }

  Index acknowledged() {
    const ReadTxn txn = cluster_.running().member().read().value();
    return Index{state::consumer_in(txn.table(state::consumers_table).get("reader"), "reader").value().position};
  }

  void receive(const journal::Found& found) {
    if (!found.volume.has_digest(position_))
      throw Violation("a consumer gets another branch", fmt::format("after entry {}", position_.index.value));
    db::EventPageWriter writer({.tables = {"t"}}, position_.index, 1 + world_.draw(5));
    writer.add(found.volume, found.through);
    position_ = found.volume.truncated_after(writer.position()).last;
    const model::EventPage page = detail::decode_event_page(writer.finish({}, false)).value();
    for (const model::DurableEvent& event : page.events) {
      received_[std::string(event.key)] = event.value;
      if (event.operation == Write::Operation::remove) received_.erase(std::string(event.key));
    }
  }

  void begin_branch() {
    cluster_.revive();
    cluster_.scheduler.run_for(500ms);
    branch_begin_ = moments_.size();
    cluster_.settle();
    tokens_ = working_tokens(cluster_.running().member().read().value());
  }

  /// The receiver keeps its copy if a member accepts its position, and otherwise begins again.
  void go_on_from_fork() {
    begin_branch();
    const bool is_accepted = std::ranges::any_of(cluster_.members, [&](const auto& member) {
      return member->member().storage().journal()->digest_at(position_.index).value_or(std::nullopt) ==
             position_.digest;
    });
    world_.count(is_accepted ? "positions that outlast a fork" : "positions of abandoned branches");
    if (is_accepted) consume();
    subscribe_again();
    cluster_.settle();
  }

  /// Replaces all but the member's archive, to which it may add another one.
  void install(ArchivedMember& member, const fs::path& data, const fs::path& added_archive = {}) {
    copy_tree(member.options().journal_dir, vacant("kept"));
    if (!added_archive.empty()) copy_tree(added_archive, place("kept"));
    member.erase_disk();
    member.plant(place("kept"), member.options().journal_dir);
    member.plant(data, member.options().data_dir);
  }

  void merge_archives() {
    cluster_.settle();
    fs::create_directories(place("retired"));
    copy_tree(place("retired"), vacant("merged"));
    for (const auto& member : cluster_.members) copy_tree(member->options().journal_dir, place("merged"));
  }

  static std::set<std::string> working_tokens(const ReadTxn& txn) {
    std::set<std::string> names;
    for (const auto [key, row] : txn.table(state::tokens_table).all()) {
      if (state::is_token_name(key)) names.emplace(key);
    }
    return names;
  }

  static Rows rows_in(const ReadTxn& txn) {
    Rows rows;
    for (const auto [key, value] : txn.table("t").all()) rows.emplace(key, value);
    return rows;
  }

  /// No member can tell which tokens were revoked in the lost entries, so all must wait for the operator.
  void check_recovered(const Rows& rows, const std::set<std::string>& tokens) {
    for (const auto& member : cluster_.members) {
      const ReadTxn txn = member->member().read().value();
      if (rows_in(txn) != rows) throw Violation("a recovery has wrong rows", member->host());
      if (const auto working = working_tokens(txn); !working.empty())
        throw Violation("a recovery leaves a token in use", *working.begin());
      for (const std::string& token : tokens) {
        if (!txn.table(state::tokens_table).contains(state::suspended_key(token)))
          throw Violation("a recovery loses a token", token);
        if (!tokens_.contains(token)) world_.count("revocations that a recovery has lost");
      }
      if (!txn.table(state::consumers_table).contains(state::restore_mark_key("reader")))
        throw Violation("a recovery rewinds a consumer silently", "reader");
    }
  }

  /// Revocations on the moment's own branch must apply. Those on other branches may.
  void check_tokens(std::size_t moment, const ReadTxn& txn) {
    const std::set<std::string> working = working_tokens(txn);
    const std::set<std::string>& former = moments_.at(moment).tokens;
    if (!std::ranges::includes(former, working)) throw Violation("a restore has a later token", *working.rbegin());
    for (const Revocation& one : revocations_) {
      if (one.branch_begin > moment || one.next_moment <= moment || !former.contains(one.token)) continue;
      if (working.contains(one.token)) throw Violation("a restore revives a token", one.token);
      world_.count("revocations that outlast a restore");
    }
    for (const std::string& token : former) {
      if (working.contains(token)) world_.count("tokens that outlast a restore");
      if (!working.contains(token) && !ever_revoked_.contains(token) &&
          !txn.table(state::tokens_table).contains(state::suspended_key(token)))
        throw Violation("a restore loses a token", token);
    }
  }

  /// Returns false if the restore refuses to choose a branch, which it may only after a leap of the clocks.
  bool restore(std::size_t number) {
    const Moment& moment = moments_.at(number);
    constexpr std::size_t map_bytes = 4U << 20;
    const auto done = repair::restore_moment(
        surroundings(),
        {.archive = place("merged"), .cluster = moment.cluster, .time = moment.time, .map_bytes = map_bytes},
        vacant("restored"));
    if (!done && has_leapt_ && done.error().message().find("which branch was live") != std::string::npos) return false;
    if (!done)
      throw Violation("a moment cannot be restored", fmt::format("{}: {}", moment.time, done.error().message()));
    const auto store =
        state::Store::open({.directory = place("restored") / "state", .map_size = map_bytes}, {}).value();
    const ReadTxn txn = store->read().value();
    if (rows_in(txn) != moment.rows)
      throw Violation("a restore has wrong rows", fmt::format("it ends with entry {}", txn.index().value));
    check_tokens(number, txn);
    if (!txn.table(state::consumers_table).contains(state::restore_mark_key("reader")))
      throw Violation("a restore rewinds a consumer silently", "reader");
    world_.count("restores");
    return true;
  }

  World& world_;
  ArchivedCluster cluster_;
  Rows rows_;
  std::vector<Moment> moments_;   ///< of all branches
  std::size_t copied_ = 0;        ///< how many there were when the directories were copied; 0 without a copy
  std::size_t branch_begin_ = 0;  ///< how many there were at the last fork
  std::set<std::string> tokens_;
  std::set<std::string> ever_revoked_;
  std::vector<Revocation> revocations_;
  std::uint64_t values_ = 0;
  bool has_leapt_ = false;
  // What the consumer's receiver stores:
  Rows received_;
  DigestAt position_;
};

constexpr auto steps = std::to_array<std::pair<const char*, void (Life::*)()>>({
    {"a consumer catches up", &Life::consume},
    {"tokens change", &Life::change_tokens},
    {"tokens change", &Life::change_tokens},
    {"archives are unmounted", &Life::unmount},
    {"a member with a journal stops", &Life::stop_one},
    {"a member with a journal stops", &Life::stop_one},
    {"a member is replaced", &Life::replace},
    {"directories are copied or put back", &Life::copy_or_go_back},
    {"directories are copied or put back", &Life::copy_or_go_back},
    {"the clocks leap", &Life::leap},
    {"the cluster is restored", &Life::restore_cluster},
    {"the cluster is recovered", &Life::recover_cluster},
});

class History final : public Feature {
 public:
  History() {
    verbs = {{"episode", 1, [this](World& world) { play_episode(world); }}};
    expected = {"restores",
                "returns to old copies",
                "leaps of the log time",
                "positions that outlast a fork",
                "positions of abandoned branches",
                "revocations that outlast a restore",
                "revocations that a recovery has lost",
                "consumers that outlast a recovery",
                "tokens that outlast a restore"};
    for (const auto& step : steps) expected.emplace_back(step.first);
  }

  void finish(World&) override {
    if (!life_) return;
    life_->consume();
    life_->check_restores();
  }

 private:
  void play_episode(World& world) {
    if (!life_) life_ = std::make_unique<Life>(world);
    for (unsigned count = 0; count < steps_per_episode; ++count) {
      const auto& [what, step] = steps.at(world.draw(steps.size()));
      world.say(what);
      world.count(what);
      (*life_.*step)();
      life_->write();
    }
  }

  std::unique_ptr<Life> life_;
};

const Registered<History> registered("history");

}  // namespace flotilla::lifecycle::history
