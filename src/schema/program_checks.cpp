// The functions of Program that check it against a database and against the programs of the other members.
#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/build_id.hpp"
#include "base/log_sink.hpp"
#include "commands/command_label.hpp"
#include "schema/compatibility/definitions.hpp"
#include "schema/compatibility/retyping.hpp"
#include "schema/compatibility/semantic_check.hpp"
#include "schema/compatibility/type_check.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/program.hpp"

namespace flotilla::state {
namespace {

/// Returns the commands of which a version is typed in this program and untyped in the member's, or the reverse.
std::set<std::string> retyped_commands(const Commands& commands, const Nodes& nodes, NodeId member) {
  std::set<std::string> names;
  const auto shapes = nodes.shapes.find(member);
  if (shapes == nodes.shapes.end()) return names;
  for (const auto& [name, versions] : commands.all()) {
    for (const auto& [version, command] : versions) {
      const std::string label = command_label(name, version);
      if (std::ranges::binary_search(nodes.commands.at(member), label) &&
          shapes->second.contains(label) != command.types.has_value())
        names.insert(name);
    }
  }
  names.erase(std::string(schema_command));  // its shape is a fingerprint
  return names;
}

/// Returns a message if a timer waits with arguments for one of these commands. It would not be enough to check that
/// they can be decoded: the text "5" is also the encoding of the number 53.
std::optional<std::string> retyped_timer(const ReadTxn& txn, const std::set<std::string>& retyped) {
  if (retyped.empty()) return std::nullopt;
  constexpr std::size_t page = 64;
  for (auto timers = txn.timers(page); !timers.empty(); timers = txn.timers(page, timers.back().id)) {
    for (const ReadTxn::Timer& timer : timers) {
      if (timer.args.empty() || !retyped.contains(timer.command)) continue;
      return fmt::format(
          "the command '{}' has changed between bytes and typed parameters, but a timer waits with the old ones. Keep "
          "the command as it was, and give the new one another name",
          timer.command);
    }
  }
  return std::nullopt;
}

/// One build can declare different tables, so its text includes them.
std::string build_text(const ProgramNotes& notes, std::string_view named) {
  return fmt::format("{:016x}", detail::hash_of_name(fmt::format("{} {}", build_id(named), notes.fingerprint),
                                                     detail::hash_of_name(encode_value(notes.meanings))));
}

}  // namespace

void Program::add_notes(Shapes& shapes) const {
  notes_.add_to(shapes);
  add_definitions(declarations(), shapes);
  if (!notes_.meanings.tables.empty() && !has_inherited_ && shapes.size() < Commands::commands_max)
    shapes.emplace(verified_label, build_text(notes_, settings_.build_id));
}

/// Runs a check on the data of a store. A damaged one passes, because its member must run to be repaired.
Result<void> Program::check_on(const Store& store, Result<void> (Program::*check)(const Data&)) {
  const auto nodes = store.machine().nodes();
  const bool has_types = declarations().has_schema() || !notes_.parameters.empty();
  const auto had_types = [](const auto& member) { return member.second.size() > member.second.count(RunNotes::label); };
  if (!store.schema() && !has_types && std::ranges::none_of(nodes->shapes, had_types)) return {};
  const auto txn = store.read();
  if (!txn) return fail(txn.error());
  PassProgress unobserved;
  const auto checked =
      (this->*check)({*txn, *nodes, store.applied().configuration, &store == &store_ ? pass_ : unobserved});
  return checked || (checked.error() == Errc::damaged && store.disk().damage()) ? Result<void>() : checked;
}

Result<void> Program::check(NodeId self, bool accepts_changes, std::uint64_t deferred_rows_min) {
  self_ = self;
  accepts_changes_ = accepts_changes;
  if (const auto txn = store_.read()) pass_.rows = unverified_rows(*txn, *store_.machine().nodes());
  pass_.is_pending = pass_.rows >= deferred_rows_min && !store_.disk().damage();
  return pass_.is_pending ? check_replayed() : check_on(store_, &Program::check_checkpoint);
}

Result<void> Program::verify_rows() {
  FLOTILLA_ASSERT(pass_.is_pending);
  if (store_.fenced()) return {};  // check_snapshot() checks the copy that replaces these rows
  auto fits = check_on(store_, &Program::check_checkpoint);
  if (!fits) store_.machine().set_fault(fits.error());
  return fits;
}

Result<void> Program::check_replayed() {
  return check_on(store_, &Program::check_own_semantics);
}

Result<void> Program::check_snapshot(const Store& received) {
  // This member could not apply its whole log. The remaining entries may record a later program for it than the one
  // with which the start has compared.
  if (store_.fenced() && !store_.disk().damage()) is_unchanged_ = false;
  return check_on(received, &Program::check_received);
}

Result<void> Program::check_caught_up() {
  return check_on(store_, &Program::check_missed_semantics);
}

std::optional<Error> Program::unverified() const {
  if (!pass_.is_pending) return std::nullopt;
  return Error(Errc::no_leader, fmt::format("this member runs a new build, which has verified {} of {} rows so far",
                                            pass_.verified_rows.load(), pass_.rows.load()));
}

void Program::warn(const std::string& line) {
  if (warned_.insert(line).second) log_line(settings_.log_sink, LogLevel::warning, "{}", line);
}

/// A member records its session only after this check. So the sessions in the data say which builds have verified it.
Provenance Program::provenance_in(const Nodes& nodes, bool is_own_data) const {
  Provenance provenance;
  const std::string own_build = build_text(notes_, settings_.build_id);
  std::size_t members = 0, writers = 0, same_builds = 0;
  for (const auto& [id, shapes] : nodes.shapes) {
    if (nodes.commands.at(id).empty()) continue;
    ++members;
    const auto verified = shapes.find(verified_label);
    provenance.is_inherited = provenance.is_inherited || verified == shapes.end();
    if ((id == self_) == is_own_data) {
      ++writers;
      if (verified != shapes.end() && verified->second == own_build) ++same_builds;
    }
    if (auto notes = ProgramNotes::in(shapes)) {
      provenance.is_deployed = provenance.is_deployed || notes->fingerprint == notes_.fingerprint;
      provenance.were_losing.merge(notes->losing);
    }
  }
  provenance.is_inherited = provenance.is_inherited || members == 0;
  provenance.is_same_build = writers > 0 && same_builds == writers;
  return provenance;
}

std::uint64_t Program::unverified_rows(const ReadTxn& txn, const Nodes& nodes) const {
  if (provenance_in(nodes, true).is_same_build) return 0;
  return rows_to_check(txn, declarations());
}

Result<Tolerated> Program::check_rows(const Data& data, bool is_own_data) {
  auto found = check_program(data.txn, declarations(), provenance_in(data.nodes, is_own_data),
                             {accepts_changes_, settings_.log_sink, data.progress});
  if (!found) return found;
  for (const std::string& line : found->warnings) warn(line);
  return found;
}

Result<void> Program::check_checkpoint(const Data& data) {
  if (auto same = check_semantics(data, true); !same) return same;
  const auto found = check_rows(data, true);
  if (!found) return fail(found.error());
  for (const auto& [table, index] : found->unmaintained) {
    warn(fmt::format("this program cannot maintain the dropped index {}.{}, so all members stop using it now", table,
                     index));
    notes_.retired.emplace(table, index);
  }
  has_inherited_ = found->has_inherited;
  notes_.losing = found->losing;
  notes_.losing.merge(retyping_layouts(data.txn, declarations()));
  return {};
}

Result<void> Program::check_received(const Data& data) {
  if (auto same = check_semantics(data, false); !same) return same;
  const auto found = check_rows(data, false);
  if (!found) return fail(found.error());
  // This member tells the others about its lossy layouts and unmaintained indexes only when it starts. So it must
  // refuse a snapshot that reveals further ones.
  for (const auto& layout : found->losing) {
    if (notes_.losing.contains(layout) || have_same_meanings(data.nodes)) continue;
    return fail(incompatibility_error(
        fmt::format("its lossy layout {} discards data that other members still write to {}. Start the "
                    "previous program, close all members, and start them with this one",
                    layout.second, layout.first)));
  }
  for (const auto& layout : retyping_layouts(data.txn, declarations())) {
    if (notes_.losing.contains(layout) || provenance_in(data.nodes, false).were_losing.contains(layout)) continue;
    return fail(incompatibility_error(
        fmt::format("it has other types for the empty table {}. Start the previous program here until it has caught up",
                    layout.first)));
  }
  for (const auto& index : found->unmaintained) {
    if (notes_.retired.contains(index)) continue;
    return fail(incompatibility_error(fmt::format(
        R"(it computes other keys for the dropped index {0}.{1} than are stored. Declare it as model::dropped("{1}"))",
        index.first, index.second)));
  }
  return {};
}

/// The program must agree with the one that ran on this member before, or else with those of all other voters. One
/// record alone is not decisive, because a program may have recorded its notes and then have been refused.
/// `is_own_data` is false for a snapshot of another member.
Result<void> Program::check_semantics(const Data& data, bool is_own_data, bool with_timers) {
  const detail::Declarations& program = declarations();
  if (auto compatible = check_compatible(program, stored_schema_of(data.txn), retyped_tables(data.txn, program));
      !compatible)
    return compatible;
  std::vector<std::string> warnings;
  const auto misreading = [&](const ProgramNotes& writer) {
    const auto problem = misread_rows(data.txn, program, writer, warnings);
    return problem || !with_timers ? problem : misread_timers(data.txn, commands_, writer, notes_);
  };
  std::optional<ProgramNotes> previous;
  std::vector<const Shapes*> rows;
  for (const auto& [id, shapes] : data.nodes.shapes) {
    if (id == self_ && is_own_data) previous = ProgramNotes::in(shapes);
    if (id != self_ && data.members.is_voter(id)) rows.push_back(&shapes);
  }
  if (is_own_data)
    is_unchanged_ = previous && previous->parameters == notes_.parameters && previous->meanings == notes_.meanings;
  const Programs others(rows);
  ProgramNotes unknown = notes_;
  unknown.name_edits.reset();
  std::optional<std::string> problem = misreading(previous.value_or(unknown));
  if (problem ? others.are_all_known() : !previous && !is_unchanged_) {
    for (const ProgramNotes& other : others.known()) {
      problem = misreading(other);
      if (problem) break;
    }
  }
  if (!problem && is_own_data) {
    const auto differs = [&](const auto& row) {
      return row.first != self_ && data.members.is_voter(row.first) &&
             !retyped_commands(commands_, data.nodes, row.first).empty();
    };
    if (rows.empty() || std::ranges::any_of(data.nodes.shapes, differs))
      problem = retyped_timer(data.txn, retyped_commands(commands_, data.nodes, self_));
  }
  if (is_own_data && data.nodes.shapes.contains(self_)) rows.push_back(&data.nodes.shapes.at(self_));
  if (!problem) problem = changed_definition(data.txn, program, rows);
  if (problem && !accepts_changes_) return fail(incompatibility_error(*problem));
  if (problem) warn("the option accept_changed_schema overrides this: " + *problem);
  for (const std::string& line : warnings) warn(line);
  return {};
}

}  // namespace flotilla::state
