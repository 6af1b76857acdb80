// Folders contain files. A reference, a check and a total are added, carried through layouts and moves, and dropped.
#include <set>

#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::rules {

struct File {
  int folder = 0;
  int size = 0;
  friend bool operator==(const File&, const File&) = default;
};
using Files = std::map<int, File>;
using Usage = std::map<int, std::pair<std::int64_t, std::int64_t>>;

struct Drive {
  std::set<int> folders;
  Files files;
  friend bool operator==(const Drive&, const Drive&) = default;
};
/// What one command does, in this order.
struct Change {
  Files written;
  std::set<int> made;
  std::optional<int> removed;
};
/// Returns whether the reference was ready.
constexpr Command<bool(Change)> change_drive{"change_drive"};

constexpr auto folders = model::table<int, bool>("drive_folders");
constexpr auto directories = model::table<int, bool>("drive_directories", model::was("drive_folders"));
constexpr auto by_folder = model::reference("by_folder", folders, &File::folder).cascade();
constexpr auto has_size = model::check("has_size", [](const File& file) { return file.size > 0; });
constexpr auto usage = model::total("usage", &File::folder).sum(&File::size);

template <int Factor>
constexpr auto scaled = model::layout(
    "scaled",
    +[](File file) {
      return File{file.folder, file.size * Factor};
    },
    +[](File file) {
      return File{file.folder, file.size / Factor};
    });

class Rules final : public Feature {
 public:
  Rules() {
    const auto files = [](const auto&... parts) { return model::table<int, File>("drive", parts...); };
    add({}, folders, files());
    add({added_}, folders, files(by_folder, has_size, usage));
    add({dropped_, added_}, folders, files(model::dropped(by_folder), model::dropped(has_size), model::dropped(usage)));
    add({"forget the rules", added_, Verdict::wrong, {"rule", "dropped"}, {dropped_}}, folders, files());
    add({"convert the rows", added_}, folders, files(scaled<1>, by_folder, has_size, usage));
    add({.name = "change the unit of a sum",
         .after = added_,
         .verdict = Verdict::wrong,
         .words = {"usage"},
         .changes_writes = true},
        folders, files(scaled<8>, by_folder, has_size, usage));
    add({"rename both tables", added_}, directories,
        model::table<int, File>("drive_files", model::was("drive"),
                                model::reference("by_folder", directories, &File::folder).cascade(), has_size, usage));
    verbs = {{"write", 9, [this](World& world) { write(world); }},
             {"remove", 3, [this](World& world) { change(world, {.removed = static_cast<int>(world.draw(4))}); }},
             {"rebuild", 1, [this](World& world) { rebuild(world); }}};
    expected = {"cascades", "dangling writes refused", "violations refused", "totals compared"};
  }

  void add_to(Commands& commands, std::size_t version) const override { commands.add(codes_[version].commands); }

  void check(World& world, std::size_t member) override {
    const auto [shown, totals] = codes_[rollout.installed[member]].read(world.read(member));
    if (shown != meant_) throw Violation("a table has other rows than were written", "drive");
    if (!totals && must_hold()) throw Violation("a total is refused without a true cause", "drive");
    if (!totals) return;
    Usage right;
    for (const auto& [id, file] : meant_.files) ++right[file.folder].first, right[file.folder].second += file.size;
    if (*totals != right) throw Violation("a total differs from its rows", "drive");
    world.count("totals compared");
  }

  /// Only data can reveal a changed unit.
  void before_edit(World& world, std::size_t) override { change(world, {{{-1, {-1, 3}}}, {-1}, {}}); }

  bool repair(World& world, const Error& error) override {
    const bool names_row = model::error_as<model::Dangling>(error) || model::error_as<model::Violated>(error);
    if (!names_row || !is_true(error, meant_)) return false;
    Change correction{meant_.files, {}, {}};
    for (auto& [id, file] : correction.written) file.size = std::max(file.size, 1), correction.made.insert(file.folder);
    change(world, correction);
    world.count("remedy: correct the rows that break a new rule");
    return true;
  }

  void migrated() override {
    if (must_hold() && !is_sound(meant_)) throw Violation("a rule is added although a row breaks it", "drive");
  }

 private:
  struct Code {
    Commands commands;
    std::function<std::pair<Drive, std::optional<Usage>>(const ReadTxn&)> read;
  };

  template <class Folders, class Table>
  void add(Edit edit, const Folders& target, const Table& table) {
    versions.push_back(std::move(edit));
    Code& code = codes_.emplace_back();
    code.commands.add(target, table).add(change_drive, [=](WriteTxn& txn, const Change& wanted) {
      for (const auto& [id, file] : wanted.written) table(txn).put(id, file);
      for (const int folder : wanted.made) target(txn).put(folder, true);
      if (wanted.removed) target(txn).remove(*wanted.removed);
      if constexpr (Table::has_rules) return table(txn).ready(by_folder);
      return false;
    });
    code.read = [=](const ReadTxn& txn) {
      std::pair<Drive, std::optional<Usage>> shown;
      for (const int folder : target(txn).all().keys()) shown.first.folders.insert(folder);
      for (const auto& row : table(txn).all()) shown.first.files.insert(row);
      if constexpr (Table::has_rules) {
        if (!table(txn).ready(usage)) return shown;
        Usage& totals = shown.second.emplace();
        for (const auto& [folder, total] : table(txn).totals(usage)) totals[folder] = {total.count, total.sum};
      }
      return shown;
    };
  }

  bool has_rules(std::size_t version) const { return includes(version, added_) && !includes(version, dropped_); }
  bool must_hold() const { return has_rules(rollout.base) && (has_rules(rollout.edit) || !rollout.may_have_steps); }
  bool may_hold() const { return has_rules(rollout.base) || (has_rules(rollout.edit) && rollout.may_have_steps); }

  bool is_declared() const {
    return std::ranges::all_of(rollout.installed, [&](std::size_t version) { return has_rules(version); });
  }

  bool adds_offender(const Drive& after) const {
    return std::ranges::any_of(after.files, [&](const auto& row) {
      const auto old = meant_.files.find(row.first);
      const bool is_new = old == meant_.files.end();
      const bool dangled =
          !is_new && old->second.folder == row.second.folder && !meant_.folders.contains(row.second.folder);
      return (row.second.size <= 0 && (is_new || old->second != row.second)) ||
             (!after.folders.contains(row.second.folder) && !dangled);
    });
  }
  static bool is_sound(const Drive& drive) {
    return std::ranges::all_of(
        drive.files, [&](const auto& row) { return row.second.size > 0 && drive.folders.contains(row.second.folder); });
  }
  /// Whether the row that the error names breaks that rule.
  bool is_true(const Error& error, const Drive& drive) const {
    if (const auto violated = model::error_as<model::Violated>(error))
      return drive.files.at(std::stoi(violated->key)).size <= 0;
    if (const auto dangling = model::error_as<model::Dangling>(error))
      return !drive.folders.contains(drive.files.at(std::stoi(dangling->key)).folder);
    return is_not_ready(error) && !has_rules(rollout.base) && !is_sound(drive);
  }

  void write(World& world) {
    const auto draw = [&](std::size_t bound) { return static_cast<int>(world.draw(bound)); };
    Change wanted;
    for (int left = 1 + draw(12); left > 0; --left) {
      const File file{draw(4), draw(30)};
      wanted.written[draw(60)] = file;
      if (draw(3) > 0) wanted.made.insert(file.folder);
    }
    change(world, wanted);
  }

  void change(World& world, const Change& wanted) {
    const std::size_t member = world.any_running();
    world.say(fmt::format("member {} {}", member,
                          wanted.removed ? fmt::format("removes the folder {}", *wanted.removed)
                                         : fmt::format("writes {} files", wanted.written.size())));
    Drive after = meant_;
    for (const auto& [id, file] : wanted.written) after.files[id] = file;
    after.folders.insert(wanted.made.begin(), wanted.made.end());
    if (wanted.removed) after.folders.erase(*wanted.removed);
    const Result<bool> cascades =
        change_drive.result(world.call(member, change_drive.name(), change_drive(wanted).args));
    if (!cascades) {
      const Error& error = cascades.error();
      if (awaits_constraint(error) && is_declared() && rollout.is_pending()) {
        rollout.has_early_write = true;
        return world.count("writes held for a rule");
      }
      if (!may_hold() || !is_true(error, after) || wanted.removed.has_value() != is_not_ready(error))
        throw Violation("a write is refused without a true cause", error.message());
      return world.count(wanted.removed                            ? "cascades refused during their step"
                         : model::error_as<model::Dangling>(error) ? "dangling writes refused"
                                                                   : "violations refused");
    }
    if (*cascades &&
        std::erase_if(after.files, [&](const auto& row) { return row.second.folder == wanted.removed; }) > 0)
      world.count("cascades");
    if ((must_hold() && !is_sound(after)) || (is_declared() && adds_offender(after)))
      throw Violation("a write gets past a rule", "drive");
    meant_ = after;
  }

  void rebuild(World& world) {
    if (!must_hold() ||
        std::ranges::any_of(world.features(), [](const auto& part) { return part->rollout.is_pending(); }))
      return;
    const std::string rule = (has_migrated("rename both tables") ? "drive_files." : "drive.") +
                             world.one_of({"by_folder", "has_size", "usage"});
    world.say("an administrator rebuilds " + rule);
    if (const auto done = world.migrate(world.any_running(), {.rebuild = {rule}}); !done)
      throw Violation("a migration fails without a true cause", done.error().message());
  }

  const std::string added_ = "add rules", dropped_ = "drop the rules";
  std::vector<Code> codes_;
  Drive meant_;
};

const Registered<Rules> registered("drive");

}  // namespace flotilla::lifecycle::rules
