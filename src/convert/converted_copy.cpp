#include "convert/converted_copy.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <xxhash.h>

#include "convert/earlier_content.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "engine/lmdb/space.hpp"
#include "engine/lmdb/writes.hpp"
#include "engine/pairs/direct_txn.hpp"
#include "state/copies/stored_tree.hpp"
#include "state/rows/requests.hpp"
#include "state/txn/environment.hpp"

namespace flotilla::convert {
namespace {

namespace lmdb = state::lmdb;

/// LMDB keeps the pages of a transaction in memory, so one ends after this many bytes or requests.
constexpr std::uint64_t transaction_bytes = 8U << 20;
constexpr std::size_t transaction_requests = 4096;

/// What the list of tables says about a database.
struct Extent {
  std::uint64_t pairs = 0;
  std::uint64_t copy_bytes = 0;  ///< an estimate, because LMDB may not count the pages of duplicates
  state::TreeRecord reserved;
};

Result<Extent> extent_of(files::File& data_file, const state::MetaPage& meta) {
  Extent extent;
  const auto add = [&](std::string_view name, std::string_view record) {
    if (record.size() != state::tree_record_bytes) return true;  // the walk reports that
    const auto tree = state::TreeRecord::of(record);
    if (name == state::reserved_table) extent.reserved = tree;
    extent.pairs += tree.entries;
    const std::uint64_t bytes = (tree.branch_pages + tree.leaf_pages + tree.overflow_pages) * meta.page_bytes();
    extent.copy_bytes += bytes + ((tree.flags & MDB_DUPSORT) != 0 ? bytes : tree.entries * state::pair_checksum_bytes);
    return true;
  };
  const auto read =
      state::StoredTree(data_file, meta.page_bytes(), state::TreeRecord::of(meta.main_tree()), false).each(add);
  // The numbers may be damaged, which must not look like a full disk.
  extent.copy_bytes = std::min(extent.copy_bytes, 2 * (meta.last_page() + 1) * meta.page_bytes());
  return read.map([&] { return extent; });
}

/// Appends the pairs to an empty database, in the order in which the walk finds them.
class Copier final : public EarlierReader {
 public:
  Copier(std::uint32_t format, const state::Environment& env, const Extent& extent, const CopyOptions& options)
      : EarlierReader(format), env_(env), extent_(extent), options_(options) {}

  Result<state::Content> run(files::File& data_file, const state::MetaPage& meta) {
    if (auto begun = done(txn_.begin_write_in(env_.handle())); !begun) return fail(begun.error());
    auto content = read_earlier(data_file, meta);
    if (!content) return content;
    const std::uint64_t time = content->applied.time;
    return (options_.accepts_damage ? Result<void>() : state::check_pairs(*content))
        .and_then([&] { return done(commit()); })
        .and_then([&] { return change_rows([&](const state::Rows& rows) { return write_last_rows(rows); }, time); })
        .and_then([&] { return has_requests_by_id_ ? copy_requests(data_file, meta, time) : Result<void>(); })
        .map([&] { return std::move(*content); });
  }

 private:
  Result<void> done(int code) const {
    if (code == 0) return {};
    const Error error = lmdb::error_of(code, "write the converted database");
    return fail(state::cause_of_write_error(error, env_.handle(), env_.directory(), env_.files()));
  }

  Result<void> table(std::string_view name, TableKind kind, const state::TreeRecord& tree) override {
    if (auto known = EarlierReader::table(name, kind, tree); !known) return known;
    if (name.starts_with(state::mirror_prefix)) return fail(Errc::damaged, "a table has an invalid name");
    cursor_.reset();
    mirror_.reset();
    last_key_.clear();
    const int code = state::create_table(txn_.get(), std::string(name), kind, dbi_);
    if (is_reserved_) reserved_ = dbi_;
    row_ = is_reserved_ ? nullptr : &(table_rows_[state::table_key(name)] = {kind});
    return done(code);
  }

  Result<void> take_pair(std::string_view key, std::string_view value) override {
    const state::PairChecksum checksum(key, value);
    row_->checksum += state::share_of(key, checksum.number());
    if (row_->kind == TableKind::plain) return append({false, key, value, checksum.bytes()}, false);
    const bool repeats_key = key == last_key_;
    last_key_ = key;
    int code = lmdb::ensure_cursor(txn_.get(), state::mirror_of(dbi_), mirror_);
    if (code == 0) code = state::append(mirror_.get(), {false, key, value}, repeats_key);
    return code == 0 ? append({false, key, value}, repeats_key) : done(code);
  }

  Result<void> take_row(std::string_view key, std::string_view value) override {
    if (key.starts_with(state::table_prefix)) return {};  // their checksums are known only at the end
    if (key.starts_with("caveat/")) return {};  // release 1.3 kept a warning there for the retries of a request
    // The row of a member has the random number of its session.
    if (key.starts_with(state::node_prefix)) seed_ = XXH3_64bits_withSeed(value.data(), value.size(), seed_);
    return append({false, key, value, state::PairChecksum(key, value).bytes()}, false);
  }

  Result<void> append(const state::PairWrite& write, bool repeats_key) {
    int code = lmdb::ensure_cursor(txn_.get(), dbi_, cursor_);
    if (code == 0) code = state::append(cursor_.get(), write, repeats_key);
    ++copied_pairs_;
    bytes_ += 2 * state::node_header_bytes + write.key.size() + write.value->size();
    if (code != 0 || bytes_ < transaction_bytes) return done(code);
    code = commit();
    options_.progress(static_cast<unsigned>(100 * copied_pairs_ / std::max(extent_.pairs, copied_pairs_ + 1)));
    return done(code != 0 ? code : txn_.begin_write_in(env_.handle()));
  }

  /// Without a reader, the list of free pages stays too short for LMDB to refuse a commit.
  int commit() {
    cursor_.reset();
    mirror_.reset();
    bytes_ = 0;
    return txn_.commit();
  }

  Result<void> change_rows(const std::function<int(const state::Rows&)>& write, std::uint64_t time) {
    const int code = state::DirectTxn(env_.handle(), reserved_).run_and_commit([&](state::DirectTxn& txn) {
      requests_.aborted();  // this may be a second attempt
      const state::Rows rows(txn, reserved_);
      const int written = write(rows);
      return written != 0 ? written : requests_.end_batch(rows, time, 0);
    });
    if (code == 0) requests_.committed(time);
    return done(code);
  }

  int write_last_rows(const state::Rows& rows) {
    for (const auto& [key, row] : table_rows_) {
      if (const int code = rows.put(key, encode(row)); code != 0) return code;
    }
    return requests_.create_index(rows, {.seed = seed_});
  }

  /// Stores the requests that have not expired in the order of their expiry. The walk has verified their rows.
  Result<void> copy_requests(files::File& data_file, const state::MetaPage& meta, std::uint64_t time) {
    std::vector<std::pair<std::string, state::Request>> batch;
    std::uint64_t bytes = 0;
    const auto put_all = [&](const state::Rows& rows) {
      int code = 0;
      for (const auto& [id, request] : batch) code = code == 0 ? requests_.put(rows, id, request, time) : code;
      return code;
    };
    Result<void> written;
    const auto add = [&](std::string_view key, std::string_view value) {
      auto request = key.starts_with(request_prefix) ? state::decode_request(value) : std::nullopt;
      if (!request || request->expires <= time) return true;
      batch.emplace_back(key.substr(request_prefix.size()), std::move(*request));
      bytes += value.size();
      if (batch.size() < transaction_requests && bytes < transaction_bytes) return true;
      written = change_rows(put_all, time);
      batch.clear();
      bytes = 0;
      return written.has_value();
    };
    return state::StoredTree(data_file, meta.page_bytes(), extent_.reserved, true)
        .each(add)
        .and_then([&] { return written; })
        .and_then([&] { return change_rows(put_all, time); });
  }

  const state::Environment& env_;
  const Extent& extent_;
  const CopyOptions& options_;
  lmdb::Txn txn_;
  lmdb::CursorOwner cursor_;  // these two are closed before the transaction ends
  lmdb::CursorOwner mirror_;
  MDB_dbi dbi_ = 0;
  MDB_dbi reserved_ = 0;
  std::map<std::string, state::TableRow> table_rows_;
  state::TableRow* row_ = nullptr;  ///< of the table that is being copied
  std::string last_key_;            ///< only in a table with duplicates
  std::uint64_t copied_pairs_ = 0;
  std::uint64_t bytes_ = 0;  ///< in this transaction
  std::uint64_t seed_ = 0;
  state::Requests requests_;
};

Result<state::Content> write_copy(files::File& data_file, const state::MetaPage& meta, std::uint32_t format,
                                  files::FileSystem& files, const CopyOptions& options) {
  const auto extent = extent_of(data_file, meta);
  if (!extent) return fail(extent.error());
  if (auto room = files::check_room(files, options.directory.parent_path(), extent->copy_bytes, 0); !room)
    return fail(room.error());
  // Mirrors double a table, and requests that are inserted in a scattered order leave their pages half empty.
  const std::size_t map_size = 4 * (meta.last_page() + 1) * meta.page_bytes() + (std::size_t{64} << 20);
  const auto env = state::Environment::open({.directory = options.directory,
                                             .map_size = map_size,
                                             .readers_max = 1,
                                             .back_to = std::nullopt,
                                             .files = &files,
                                             .may_map_less = true});
  if (!env) return fail(env.error());
  // It is opened before the first write, so that its sync reports each one that has failed.
  const auto file = files.open(options.directory / "data.mdb", files::FileSystem::Mode::open);
  if (!file) return fail(file.error());
  auto content = Copier(format, **env, *extent, options).run(data_file, meta);
  if (!content) return content;
  const state::Applied& applied = content->applied;
  return (*file)
      ->sync()
      .and_then([&] { return state::read_meta_page(**file); })
      .and_then([&](state::MetaPage copied) {
        return state::write_checkpoint(
            options.directory, {applied.index, applied.term, options.installed, std::move(copied)}, true, files);
      })
      .map([&] { return std::move(*content); });
}

}  // namespace

Result<state::Content> copy_converted(files::File& data_file, const state::MetaPage& meta, std::uint32_t format,
                                      files::FileSystem& files, const CopyOptions& options) {
  if (auto removed = files::remove_if_exists(files, options.directory); !removed) return fail(removed.error());
  auto content = write_copy(data_file, meta, format, files, options);
  if (!content) static_cast<void>(files.remove(options.directory));
  return content;
}

}  // namespace flotilla::convert
