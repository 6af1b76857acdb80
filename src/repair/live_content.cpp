#include "repair/live_content.hpp"

#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/codec.hpp"
#include "base/error_codec.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "raft/configuration.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::repair {
namespace {

/// Several children are tried, because a reader in a third container may have a child's process id too.
constexpr int reading_children_max = 4;

std::string encode_live(const Result<state::Content>& content) {
  std::string bytes;
  Encoder out(bytes);
  if (!content) {
    encode_error_head(out, content.error());
    out.bytes(content.error().message());
    return bytes;
  }
  const state::Applied& applied = content->applied;
  out.u32(0).u64(content->txn_id).u32(content->format);
  out.u64(applied.index.value).u64(applied.term.value).u64(applied.time).bytes(raft::encode(applied.configuration));
  out.u64(applied.configuration_index.value).u64(applied.digest);
  out.bytes(applied.versions ? state::encode(*applied.versions) : "").u64(content->tables.size());
  for (const auto& table : content->tables)
    out.bytes(table.name).u8(static_cast<std::uint8_t>(table.kind)).u64(table.pairs);
  if (content->schema) {
    for (const auto& [name, table] : content->schema->tables()) out.bytes(name).bytes(state::encode(table->stored));
  }
  return bytes;
}

Result<state::Content> decode_live(std::string_view bytes) {
  Decoder in(bytes);
  if (const ErrorHead head = decode_error_head(in); head.code != Errc{}) return fail(head.with(in.bytes()));
  state::Content content;
  content.txn_id = in.u64();
  content.format = in.u32();
  content.applied = {.index = Index{in.u64()},
                     .term = Term{in.u64()},
                     .time = in.u64(),
                     .configuration = raft::decode_configuration(in.bytes()).value_or(raft::Configuration()),
                     .configuration_index = Index{in.u64()},
                     .digest = in.u64()};
  if (auto versions = state::decode_versions(in.bytes()); versions && !versions->empty())
    content.applied.versions = std::make_shared<const state::VersionsInUse>(std::move(*versions));
  for (std::uint64_t count = in.u64(); count > 0; --count)
    content.tables.push_back({std::string(in.bytes()), static_cast<TableKind>(in.u8()), in.u64()});
  const auto schema = in.done() ? nullptr : std::make_shared<state::StoredSchema>();
  while (in.ok() && !in.done()) {
    const std::string name(in.bytes());
    if (auto table = state::decode_stored_table(in.bytes())) schema->set(name, std::move(*table));
  }
  content.schema = schema;
  return content;
}

/// The answer begins with its length, so the parent notices if it is incomplete.
[[noreturn]] void answer_as_child(const std::filesystem::path& database, int file) noexcept {
  std::string answer;
  Encoder(answer).bytes(encode_live(state::read_live_content(database)));
  ::_exit(::write(file, answer.data(), answer.size()) < 0 ? 1 : 0);
}

Result<state::Content> read_in_child(const std::filesystem::path& database) {
  const int file = ::memfd_create("content", MFD_CLOEXEC);
  const pid_t child = file < 0 ? -1 : ::fork();
  if (child == 0) answer_as_child(database, file);
  if (child < 0) {
    const int code = errno;
    if (file >= 0) ::close(file);
    return fail(state::lmdb::error_of(code, "start a process that reads " + database.string()));
  }
  while (::waitpid(child, nullptr, 0) < 0 && errno == EINTR) continue;
  std::string answer(static_cast<std::size_t>(std::max<off_t>(::lseek(file, 0, SEEK_END), 0)), '\0');
  const bool was_read = std::cmp_equal(::pread(file, answer.data(), answer.size(), 0), answer.size());
  ::close(file);
  Decoder in(answer);
  const std::string_view bytes = in.bytes();
  if (was_read && in.done()) return decode_live(bytes);
  return fail(Errc::io_error, "the process that read " + database.string() + " ended without an answer");
}

}  // namespace

Result<state::Content> live_content(const std::filesystem::path& database) {
  const Errc id_is_taken = state::lmdb::error_of(EAGAIN, {}).errc();
  auto content = state::read_live_content(database);
  for (int children = 0; !content && content.error() == id_is_taken && children < reading_children_max; ++children)
    content = read_in_child(database);
  return content;
}

}  // namespace flotilla::repair
