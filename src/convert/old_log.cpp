#include "convert/old_log.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "commands/command_label.hpp"
#include "convert/earlier_content.hpp"
#include "convert/staged_files.hpp"
#include "log/log.hpp"
#include "state/values/payload.hpp"

namespace flotilla::convert {
namespace {

constexpr std::size_t old_header_bytes = 128;
constexpr std::size_t group_bytes = 1u << 20;

/// Parses a block header of 0.1.0. Its first 120 bytes are as in today's format, and the two checksums follow directly.
log::HeaderState parse_old_header(std::string_view bytes, log::BlockHeader& header) noexcept {
  constexpr std::size_t crc_at = old_header_bytes - 4;
  if (bytes.size() < old_header_bytes || !bytes.starts_with("FLOTBLOK")) return log::HeaderState::invalid;
  Decoder in(bytes.substr(8, old_header_bytes - 8));
  const std::uint32_t version = in.u32();
  const std::uint32_t flags = in.u32();
  header.is_reset = (flags & 1u) != 0;
  header.stream = in.u64();
  header.segment = in.u64();
  header.offset = in.u64();
  header.number = in.u64();
  header.bytes = in.u64();
  header.records = in.u32();
  header.previous_crc = in.u32();
  header.durable_through = in.u64();
  header.first_index.value = in.u64();
  header.last_index.value = in.u64();
  header.last_term.value = in.u64();
  header.hard_state.term.value = in.u64();
  header.hard_state.voted_for.value = in.u64();
  header.commit_index.value = in.u64();
  header.records_crc = in.u32();
  header.crc = in.u32();
  if (crc32c(bytes.substr(0, crc_at)) != header.crc) return log::HeaderState::invalid;
  return version == 1 && flags <= 1 ? log::HeaderState::valid : log::HeaderState::other_version;
}

/// Converts an entry in place, and returns the name of its command, if it has one. The conversion depends only on the
/// entry, so all members get the same bytes.
std::string convert_entry(raft::Entry& entry) {
  std::string name;
  if (entry.type == raft::EntryType::command) {
    if (const auto call = state::decode_command(entry.payload.view())) {
      name = name_from_0_1(call->name);
      if (name != call->name) {
        entry.payload = state::encode_command(call->call, call->acknowledged_below, name, call->args);
      }
    }
  } else if (entry.type == raft::EntryType::session) {
    if (auto session = state::decode_session(entry.payload.view())) {
      rename_commands(session->commands);
      entry.payload = SharedBytes(state::encode_session(*session));
    }
  }
  entry.revision = raft::Entry::converted_revision;
  entry.rules_version = 0;
  raft::seal(entry);
  return name;
}

Result<void> append(log::Log& log, const log::Log::Write& write) {
  return log.append({&write, 1});
}

}  // namespace

log::LogOptions old_log_options(const std::string& directory) {
  return {.directory = directory, .layout = {old_header_bytes, parse_old_header}};
}

Result<log::Chain> walk_old_log(files::FileSystem& files, const std::string& directory) {
  return log::walk(files, old_log_options(directory), log::SyncedFile::none);
}

Result<void> stage_log(files::FileSystem& files, const std::string& directory, const log::Chain& chain,
                       std::size_t segment_bytes, Index applied, const Commands& commands) {
  const auto from = log::Log::read_only(files, old_log_options(directory), chain);
  const log::Log::Recovered& old = from->recovered();
  StagedFiles staged(files);
  const auto opened = log::Log::open(
      staged,
      {.directory = directory, .segment_bytes = segment_bytes, .prepare_ahead = false, .sync_each_group = false});
  if (!opened) return fail(opened.error());
  log::Log& to = **opened;
  if (auto written = append(to, {old.hard_state, {}, Index{}}); !written) return written;
  if (const Index trimmed = old.first_index.previous()) {
    // As in any trimmed log, the term of a removed entry is known only if no entry follows it.
    if (auto begun = to.reset(trimmed, trimmed == old.last_index ? old.last_term : Term{}); !begun) return begun;
  }
  while (to.last_index() < old.last_index) {
    auto entries = from->read(to.last_index().next(), std::min(group_bytes, segment_bytes / 4));
    if (!entries) return fail(entries.error());
    for (raft::Entry& entry : *entries) {
      const std::string name = convert_entry(entry);
      if (name.empty() || entry.index <= applied || commands.find(name) != nullptr) continue;
      return fail(Errc::unknown_command,
                  fmt::format("entry {} of the log runs the command '{}', which this program has not registered",
                              entry.index.value, name));
    }
    const Index committed = std::min(old.commit_index, entries->back().index);
    if (auto written = append(to, {std::nullopt, *entries, committed}); !written) return written;
  }
  // Recording the durable position lets the next start report a wrong bit in the last block as damage, instead of
  // discarding the block as a torn tail.
  return to.sync().and_then([&] { return to.note_durable(); });
}

}  // namespace flotilla::convert
