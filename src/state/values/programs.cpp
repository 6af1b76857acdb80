#include "state/values/programs.hpp"

#include <algorithm>
#include <type_traits>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "commands/command_label.hpp"
#include "commands/declarations.hpp"
#include "commands/interface.hpp"
#include "encoding/call_mapping.hpp"
#include "encoding/signature.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/encoding.hpp"
#include "state/values/run_notes.hpp"

namespace flotilla::state {
namespace {

/// The notes are stored as the shape of a command with an empty name. No command has that name.
constexpr std::string_view notes_label;

/// Names the properties of the platform that can give the same source code other types or another sort order.
std::string this_platform() {
#ifdef _LIBCPP_VERSION
  constexpr std::string_view library = "libc++";
#else
  constexpr std::string_view library = "libstdc++";
#endif
  return fmt::format("{} and {} char", library, std::is_signed_v<char> ? "a signed" : "an unsigned");
}

bool widens(const detail::FormatDeclaration& old, const detail::FormatDeclaration& format) {
  const auto narrow = detail::TypeTree::parse(old.row_meaning), wide = detail::TypeTree::parse(format.row_meaning);
  return narrow && wide && !encoding::compare_meanings(*wide, *narrow, {}).narrowed.empty();
}

void note_table(const detail::TableDeclaration& table, ProgramNotes& notes) {
  TableMeaning& meaning = notes.meanings.tables[table.name];
  meaning.key = table.key_meaning;
  for (const detail::FormatDeclaration& format : table.formats) {
    meaning.rows[format.layout] = format.row_meaning;
    if (format.convert && widens((&format)[-1], format)) notes.widening.emplace(table.name, format.layout);
  }
  if (table.was && table.was->new_key) {
    // Like a wider number, a new key type makes the old table refuse some writes, so it is noted as a widening layout.
    // Its name begins with a zero byte, which no real layout has.
    const std::string layout = '\0' + table.name;
    notes.meanings.tables[table.was->name].rows[layout] = {};
    notes.widening.emplace(table.was->name, layout);
  }
  for (const detail::IndexDeclaration& index : table.indexes) {
    if (index.is_dropped || table.is_dropped) notes.dropped.emplace(table.name, index.name);
    if (!index.add_keys) notes.retired.emplace(table.name, index.name);
  }
}

Features features_of(const Commands& commands) {
  const auto& needs = detail::Declarations::of(commands).needs;
  Features features;
  for (const auto& [name, versions] : commands.all()) {
    if (!is_feature_command(name)) continue;
    FeatureNotes& feature = features[name.substr(feature_prefix.size())];
    feature.has_old_branches = versions.contains(feature_off);
    if (const auto own = needs.find(name); own != needs.end()) feature.needs = own->second.at(feature_on);
  }
  return features;
}

bool converts_between(const ProgramNotes& one, const ProgramNotes& other, const std::string& command) {
  const encoding::CallMapping calls(encoding::function_signature(one.parameters.at(command), {}),
                                    encoding::function_signature(other.parameters.at(command), {}), {},
                                    {.is_between_members = true});
  return !calls.of_arguments().conflict && !calls.of_arguments().has_moves;
}

std::optional<Programs::Dispute> dispute_between(const ProgramNotes& before, const ProgramNotes& now,
                                                 std::string_view command) {
  const encoding::MeaningChange change = compare_parameters(before, now, command);
  if (change.conflict) return Programs::Dispute{*change.conflict, true};
  return change.reshaped ? std::optional(Programs::Dispute{*change.reshaped}) : std::nullopt;
}

}  // namespace

void add_signatures(Shapes& shapes, const Commands& program) {
  const ProgramSignatures all = ProgramSignatures::of(program);
  if ((!all.commands.empty() || !all.queries.empty()) && shapes.size() < Commands::commands_max)
    shapes.emplace(signatures_label, encode_value(all));
}

ProgramSignatures signatures_in(const Shapes& shapes) {
  const auto at = shapes.find(signatures_label);
  ProgramSignatures all;
  return at != shapes.end() && decode_value(at->second, all) ? all : ProgramSignatures();
}

ProgramNotes ProgramNotes::of(const Commands& commands) {
  const detail::Declarations& program = detail::Declarations::of(commands);
  ProgramNotes notes{this_platform(), fingerprint_of(program)};
  for (const auto& [name, table] : program.tables) note_table(*table, notes);
  if (detail::NameEdits edits = all_name_edits(program); !edits.empty()) notes.name_edits = std::move(edits);
  if (Features features = features_of(commands); !features.empty()) notes.features = std::move(features);
  notes.meanings.sequences = sequences_of(program);
  for (const auto& [name, versions] : commands.all()) {
    // An application may have filled in CommandTypes itself, without meanings.
    const std::optional<CommandTypes>& types = versions.rbegin()->second.types;
    if (types && types->parameter_meanings.size() == types->parameters.size())
      notes.parameters[name] = encoding::parameters_text(types->parameter_meanings, types->parameter_names);
  }
  return notes;
}

std::optional<ProgramNotes> ProgramNotes::in(const Shapes& shapes) {
  const auto at = shapes.find(notes_label);
  ProgramNotes notes;
  if (at == shapes.end() || !decode_value(at->second, notes)) return std::nullopt;
  return notes;
}

void ProgramNotes::add_to(Shapes& shapes) const {
  const bool has_types = !parameters.empty() || meanings != Meanings() || features;
  if (has_types && shapes.size() < Commands::commands_max) shapes.emplace(notes_label, encode_value(*this));
}

bool ProgramNotes::has_layout(std::string_view table, std::string_view layout) const {
  const auto at = meanings.tables.find(table);
  return at != meanings.tables.end() && at->second.rows.contains(layout);
}

const FeatureNotes* ProgramNotes::feature(std::string_view name) const {
  if (!features) return nullptr;
  const auto at = features->find(name);
  return at == features->end() ? nullptr : &at->second;
}

encoding::MeaningChange compare_parameters(const ProgramNotes& before, const ProgramNotes& now,
                                           std::string_view command) {
  const auto one = before.parameters.find(command), other = now.parameters.find(command);
  if (one == before.parameters.end() || other == now.parameters.end() || one->second == other->second) return {};
  const auto old_type = detail::TypeTree::parse(one->second), type = detail::TypeTree::parse(other->second);
  if (!old_type || !type) return {};
  return encoding::compare_meanings(*old_type, *type, fmt::format("the arguments of the command '{}'", command));
}

Programs::Programs(const std::vector<const Shapes*>& members, std::shared_ptr<const ProgramNotes> own)
    : size_(members.size()), are_all_known_(!members.empty()), constraints_(members) {
  if (own) own_ = std::move(own);
  for (const Shapes* shapes : members) {
    if (const auto run = RunNotes::in(*shapes)) builds_.push_back(run->build);
    have_signatures_ = have_signatures_ && shapes->contains(signatures_label);
    std::optional<ProgramNotes> notes = ProgramNotes::in(*shapes);
    if (!notes) {
      const auto tables = shapes->find(schema_command);
      are_all_known_ = false;
      has_differing_old_member_ =
          has_differing_old_member_ || tables == shapes->end() || tables->second != own_->fingerprint;
    } else if (std::ranges::count(known_, *notes) == 0) {
      known_.push_back(std::move(*notes));
    }
  }
  compare_members();
  compare_own();
  collect_features();
}

void Programs::collect_features() {
  if (size_ == 0) common_features_ = own_->features.value_or(Features());  // a testing::Scratch has no members
  if (!are_all_known_) return;
  common_features_ = known_.front().features.value_or(Features());
  for (const ProgramNotes& member : known_) {
    std::erase_if(common_features_, [&](const auto& one) { return member.feature(one.first) == nullptr; });
    for (auto& [name, feature] : common_features_) {
      const std::vector<model::Needs>& needs = member.feature(name)->needs;
      if (needs != feature.needs) feature.needs.insert(feature.needs.end(), needs.begin(), needs.end());
    }
  }
}

void Programs::compare_members() {
  for (const ProgramNotes& one : known_) {
    for (const auto& [table, layout] : one.losing) {
      if (!layout.starts_with(retyping_prefix) && !all_have_layout(table, layout))
        disputed_layouts_.emplace(table, layout);
    }
    for (const ProgramNotes& other : known_) compare_pair(one, other);
  }
}

void Programs::compare_pair(const ProgramNotes& one, const ProgramNotes& other) {
  for (const auto& [table, layout] : one.widening) {
    // The name of a layout that stands for a wider key begins with a zero byte. Tables refuse a key that does not fit.
    if (!layout.starts_with('\0') && other.meanings.tables.contains(table) && !other.has_layout(table, layout))
      disputed_widths_.emplace(table, layout);
  }
  for (const auto& [command, text] : one.parameters) {
    auto found = dispute_between(one, other, command);
    if (!found) continue;
    found->converts = have_signatures_ && converts_between(one, other, command);
    const auto at = disputes_.try_emplace(command, *found).first;
    found->converts = found->converts && at->second.converts;
    if (!at->second.misreads) at->second = *found;
    at->second.converts = found->converts;
  }
}

void Programs::compare_own() {
  same_as_own_ = std::ranges::count(known_, own_->fingerprint, &ProgramNotes::fingerprint);
  for (const auto& [command, text] : own_->parameters) {
    std::optional<Dispute> found;
    for (const ProgramNotes& member : known_) {
      found = dispute_between(member, *own_, command);
      if (!found) break;
    }
    if (found) own_disputes_.emplace(command, *found);
  }
}

bool Programs::all_have_layout(std::string_view table, std::string_view layout) const {
  return std::ranges::all_of(known_, [&](const ProgramNotes& one) { return one.has_layout(table, layout); });
}

bool Programs::all_drop(std::string_view table, std::string_view index) const {
  const TableParts::value_type part(table, index);
  if (size_ == 0) return own_->dropped.contains(part);  // a testing::Scratch has no members
  return std::ranges::all_of(known_, [&](const ProgramNotes& one) { return one.dropped.contains(part); });
}

const std::string* Programs::disputed_layout(std::string_view table) const {
  const auto at = disputed_layouts_.find(table);
  return at == disputed_layouts_.end() ? nullptr : &at->second;
}

}  // namespace flotilla::state
