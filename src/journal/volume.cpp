#include "journal/volume.hpp"

#include <algorithm>
#include <new>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <xxhash.h>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::journal {
namespace {

constexpr std::string_view volume_magic = "FLOTJRNL";
constexpr std::uint32_t volume_version = 2;
constexpr std::uint32_t volume_version_min = 1;  ///< it has the same fields

std::uint64_t hash_of(std::string_view bytes) {
  return XXH3_64bits(bytes.data(), bytes.size());
}

/// Collects only the rows of the tables that the records use, so that a large schema does not inflate small volumes.
std::string used_schema(const Volume& volume) {
  std::string rows;
  if (!volume.schema) return rows;
  std::set<std::string_view> used;
  volume.each([&](Index, state::EffectRecord record, std::string_view) {
    for (state::EffectOp op; state::take_op(record.ops, op);) {
      if (op.kind == state::EffectOp::Kind::select) used.insert(op.table);
    }
    return true;
  });
  std::set<std::string_view> owners;
  for (const std::string_view table : used) {
    if (const std::string* const owner = volume.schema->owner_of(table)) owners.insert(*owner);
  }
  const auto has_notes = [&](std::string_view name) { return volume.schema->notes().meanings.tables.contains(name); };
  if (std::ranges::any_of(owners, has_notes)) owners.insert(state::SchemaNotes::row_name);
  for (const std::string_view name : owners) {
    const state::StoredTable& table = volume.schema->find(name)->stored;
    Encoder(rows).bytes(name).bytes(encode(table));
  }
  return rows;
}

bool decode_schema_rows(Decoder in, Volume& volume) {
  if (in.done()) return true;
  const auto schema = std::make_shared<state::StoredSchema>();
  while (!in.done()) {
    const std::string name(in.bytes());
    auto table = state::decode_stored_table(in.bytes());
    if (!table || !in.ok()) return false;
    schema->set(name, std::move(*table));
  }
  volume.schema = schema;
  return true;
}

/// Checks the invariants that volume.hpp lists, and that all operations can be parsed.
bool has_valid_records(const Volume& volume) {
  DigestAt reached = volume.before;
  state::EffectRecord previous;
  std::size_t bytes = 0;
  volume.each([&](Index index, state::EffectRecord record, std::string_view whole) {
    state::EffectOp op;
    while (state::take_op(record.ops, op)) {
    }
    if (!record.ops.empty() || record.term < previous.term || record.time < previous.time) return false;
    previous = record;
    reached = {index, record.digest};
    bytes += whole.size();
    return true;
  });
  return bytes == volume.records.size() && reached == volume.last && volume.before.index <= volume.last.index &&
         (bytes == 0 || previous.time == volume.time);
}

}  // namespace

void append(std::vector<Span>& spans, const Span& span) {
  if (span.before >= span.last) return;
  if (spans.empty() || span.before < spans.back().before || span.before > spans.back().last)
    return spans.push_back(span);
  spans.back().last = std::max(spans.back().last, span.last);
}

bool match(const std::optional<Fingerprint>& left, const std::optional<Fingerprint>& right) {
  return left && right && left->digest == right->digest &&
         (left->time == right->time || left->time == 0 || right->time == 0);
}

bool Volume::has_digest(const DigestAt& entry) const {
  return match(fingerprint_at(entry.index), Fingerprint{entry.digest});
}

std::optional<Fingerprint> Volume::fingerprint_at(Index index) const {
  if (index < before.index || index > last.index) return std::nullopt;
  if (index == before.index && index != last.index) return Fingerprint{before.digest};
  const Volume part = truncated_after(index);
  return Fingerprint{part.last.digest, part.time};
}

Volume Volume::truncated_after(Index index) const {
  Volume part = *this;
  if (index >= last.index) return part;
  std::size_t bytes = 0;
  each([&](Index at, const state::EffectRecord& record, std::string_view whole) {
    part.last = {at, record.digest};
    part.time = record.time;
    bytes += whole.size();
    return at < index;
  });
  part.records = records.slice(0, bytes);
  return part;
}

bool can_merge(const Volume& first, const Volume& next) {
  if (first.records.empty() || next.last.index <= first.last.index || !next.has_digest(first.last)) return false;
  bool changes_schema = false;
  first.each([&](Index, state::EffectRecord record, std::string_view) {
    for (state::EffectOp op; state::take_op(record.ops, op);)
      changes_schema = changes_schema || op.kind == state::EffectOp::Kind::schema;
    return !changes_schema;
  });
  return !changes_schema;
}

Volume merge_volumes(std::span<const Volume> volumes) {
  FLOTILLA_ASSERT(!volumes.empty());
  Volume merged{volumes.front().before, volumes.front().before};
  const auto schema = std::make_shared<state::StoredSchema>();
  std::string records;
  for (const Volume& volume : volumes) {
    // After a restart, a volume can repeat entries of the previous one.
    volume.each([&](Index index, const state::EffectRecord&, std::string_view bytes) {
      if (index > merged.last.index) records += bytes;
      return true;
    });
    merged.last = volume.last;
    merged.time = volume.time;
    merged.agreed = std::max(merged.agreed, volume.agreed);
    if (!volume.schema) continue;
    for (const auto& [name, table] : volume.schema->tables()) {
      if (schema->find(name) == nullptr) schema->set(name, table->stored);
    }
  }
  merged.schema = schema;
  merged.records = SharedBytes(std::move(records));
  return merged;
}

std::uint64_t disk_bytes(std::uint64_t length) {
  constexpr std::uint64_t block_bytes = 4096;
  return std::max(block_bytes, (length + block_bytes - 1) / block_bytes * block_bytes);
}

bool is_permanent(const Error& error) {
  return error == Errc::not_found || error == Errc::damaged || error == Errc::version_unsupported;
}

std::string encode_head(const Volume& volume) {
  std::string fields;
  Encoder(fields)
      .u32(volume_version)
      .u64(volume.before.index.value)
      .u64(volume.before.digest)
      .u64(volume.last.index.value)
      .u64(volume.last.digest)
      .u64(volume.time)
      .u64(volume.agreed.value)
      .u64(hash_of(volume.records.view()))
      .raw(used_schema(volume));
  std::string head;
  Encoder(head).raw(volume_magic).u64(hash_of(fields)).bytes(fields);
  return head;
}

Result<std::uint64_t> write_volume(files::FileSystem& files, const std::string& path, const Volume& volume) {
  const std::string head = encode_head(volume);
  return write_volume(files, path, head, volume.records.view()).map([&] {
    return head.size() + volume.records.size();
  });
}

Result<void> write_volume(files::FileSystem& files, const std::string& path, std::string_view head,
                          std::string_view records) {
  const std::string directory = files::directory_of(path);
  const std::string temporary = directory + "/volume.tmp";
  const auto file = files::remove_if_exists(files, temporary).and_then([&] {
    return files.open(temporary, files::FileSystem::Mode::create);
  });
  if (!file) return fail(file.error());
  Result<void> done = (*file)->write_at(0, head);
  if (done && !records.empty()) done = (*file)->write_at(head.size(), records);
  if (done) done = (*file)->sync();
  if (done) done = files.rename(temporary, path);
  if (done) done = files.sync_directory(directory);
  return done;
}

Result<Volume> read_volume(files::FileSystem& files, const std::string& path) try {
  constexpr std::uint64_t file_bytes_max = std::uint64_t{5} << 30;  // the length of a record has 32 bits
  const auto file = files.open(path, files::FileSystem::Mode::read);
  const auto size = file ? (*file)->size() : fail(file.error());
  if (!size) return fail(size.error());
  auto bytes = (*file)->read_at(0, *size <= file_bytes_max ? *size : 0);
  if (!bytes) return fail(bytes.error());
  auto volume = decode_volume(SharedBytes(std::move(*bytes)));
  if (volume) return volume;
  return fail(volume.error().errc(),
              fmt::format("{} {}: {}", path, volume.error() == Errc::damaged ? "is damaged" : "cannot be read",
                          volume.error().message()),
              volume.error());
} catch (const std::bad_alloc&) {
  return fail(Errc::disk_full, "there is no memory to read " + path);
}

Result<Volume> decode_volume(const SharedBytes& file) {
  Decoder in(file.view());
  if (in.raw(volume_magic.size()) != volume_magic) return fail(Errc::damaged, "it does not begin as a journal does");
  const std::uint64_t head_hash = in.u64();
  Decoder head(in.bytes());
  if (!in.ok() || hash_of(head.rest()) != head_hash) return fail(Errc::damaged, "its head has a wrong checksum");
  if (const std::uint32_t version = head.u32(); version < volume_version_min || version > volume_version) {
    return fail(Errc::version_unsupported,
                fmt::format("it has format version {}, but this program supports only {} and {}", version,
                            volume_version_min, volume_version));
  }
  Volume volume{{Index{head.u64()}, head.u64()}, {Index{head.u64()}, head.u64()}, head.u64(), Index{head.u64()}};
  volume.records = {file.owner(), in.rest()};
  if (head.u64() != hash_of(in.rest()))
    return fail(Errc::damaged, "its records are incomplete, or have a wrong checksum");
  if (!decode_schema_rows(head, volume) || !has_valid_records(volume)) return fail(Errc::damaged, "it is malformed");
  return volume;
}

}  // namespace flotilla::journal
